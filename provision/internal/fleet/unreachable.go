package fleet

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/provision/listing"
)

// WithUnreachable joins err with the connection errors of the unreachable hosts (keyed by host name), because
// they may explain err.
func WithUnreachable(unreachable map[string]error, err error) error {
	var causes manyUnreachable
	for _, name := range slices.Sorted(maps.Keys(unreachable)) {
		causes = append(causes, unreachable[name])
	}
	if len(causes) > maxUnreachable {
		return errors.Join(err, causes)
	}
	return errors.Join(append([]error{err}, causes...)...)
}

// manyUnreachable wraps the errors of all hosts, and prints the first maxUnreachable.
type manyUnreachable []error

// maxUnreachable limits the message, so that an outage of many hosts does not bury the main error.
const maxUnreachable = 10

func (m manyUnreachable) Unwrap() []error { return m }

func (m manyUnreachable) Error() string {
	return strings.Join(listing.FirstFunc(m, maxUnreachable, error.Error), "\n") + " hosts are unreachable"
}
