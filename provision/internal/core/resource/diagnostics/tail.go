package diagnostics

import (
	"context"
	_ "embed"
	"strconv"
	"strings"

	"github.com/droverctl/drover/provision/host"
)

// TailBytes limits what Tail returns.
const TailBytes = 512 << 10

//go:embed tail.sh
var tailScript host.Code

// Tail returns the last entries of a unit's journal, with times in UTC: at most so many, and only whole lines.
func Tail(ctx context.Context, h host.Reader, unit string, entries int) (string, error) {
	script := host.Header("journal", [][2]string{{"unit", unit}, {"entries", strconv.Itoa(entries)}, {"bytes", strconv.Itoa(TailBytes)}}...) + tailScript
	return host.Query(ctx, h, "read the journal of "+unit, host.Script{Text: script}.Cmd(), func(res host.Result) (string, error) {
		text := string(res.Stdout)
		if len(text) >= TailBytes { // the first line is cut, perhaps within a secret, whose rest would not be recognized
			_, text, _ = strings.Cut(text, "\n")
		}
		return text, res.Err()
	})
}
