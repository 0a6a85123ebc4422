package evidence

import (
	"context"
	"fmt"
	"strings"

	"github.com/droverctl/drover/provision/host"
)

// TailBytes limits what Tail returns.
const TailBytes = 512 << 10

// Tail returns the last entries of a unit's journal, with times in UTC: at most so many, and only whole lines.
func Tail(ctx context.Context, h host.Reader, unit string, entries int) (string, error) {
	script := host.Header("journal", [2]string{"unit", unit}) + fmt.Sprintf(`text=$(journalctl --no-pager --utc --no-hostname -o short-iso-precise -n %d -u "$unit") || exit
printf '%%s\n' "$text" | tail -c %d
`, entries, TailBytes)
	return host.Query(ctx, h, "read the journal of "+unit, host.Script{Text: script}.Cmd(), func(res host.Result) (string, error) {
		text := string(res.Stdout)
		if len(text) >= TailBytes { // the first line is cut, perhaps within a secret, whose rest would not be recognized
			_, text, _ = strings.Cut(text, "\n")
		}
		return text, res.Err()
	})
}
