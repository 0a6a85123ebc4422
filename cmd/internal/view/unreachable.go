package view

import (
	"errors"
	"maps"
	"slices"

	"github.com/droverctl/drover/provision/listing"
)

// maxUnreachable limits the warnings about unreachable hosts. Up to this many hosts get one warning each. More
// hosts are grouped by cause, and at most this many causes are shown.
const maxUnreachable = 10

// Unreachable warns about unreachable hosts; hosts has the error of each. what is the phrase that follows a host's name,
// such as "is left out". Many hosts are grouped by cause, so that a rack without power does not produce a hundred
// identical lines.
func (v View) Unreachable(what string, hosts map[string]error) {
	names := slices.Sorted(maps.Keys(hosts))
	if len(names) <= maxUnreachable {
		for _, name := range names {
			v.Warn("%s %s: %v", name, what, hosts[name])
		}
		return
	}
	byCause := map[string][]string{}
	var reasons []string
	for _, name := range names {
		why := rootCause(hosts[name]).Error()
		if byCause[why] == nil {
			reasons = append(reasons, why)
		}
		byCause[why] = append(byCause[why], name)
	}
	for i, why := range reasons {
		if i == maxUnreachable {
			var rest []string
			for _, why := range reasons[i:] {
				rest = append(rest, byCause[why]...)
			}
			v.Warn("%s for other reasons, each: %s", listing.Count(len(rest), "more host"), listed(rest))
			return
		}
		same := byCause[why]
		if len(same) == 1 {
			v.Warn("%s %s: %v", same[0], what, hosts[same[0]])
			continue
		}
		v.Warn("%s %s: %v\n  and for the same reason %s: %s", same[0], what, hosts[same[0]], listing.Count(len(same)-1, "more host"), listed(same[1:]))
	}
}

// rootCause returns the innermost wrapped error.
func rootCause(err error) error {
	for {
		under := errors.Unwrap(err)
		if under == nil {
			return err
		}
		err = under
	}
}
