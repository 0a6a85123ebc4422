package plandetails

import (
	"slices"
	"strings"

	"github.com/pmezard/go-difflib/difflib"

	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

const (
	maxLines      = 60  // of one diff
	maxLineLength = 300 // in runes
)

// changedLines returns the diff of a file in the form of [plan.Details.Diff], with secrets masked. As context it
// shows the enclosing, less indented lines, such as parent YAML keys. It omits adjacent lines, because they may
// contain a host's name, which would keep equal changes on many hosts from being grouped.
func changedLines(current, wanted string, secrets []string) []string {
	if strings.Contains(current+wanted, "PRIVATE KEY") {
		return []string{"  (not shown: the file contains a private key)"}
	}
	from, to := splitLines(current), splitLines(wanted)
	if slices.Equal(from, to) {
		return []string{"  (only the ends of lines differ)"}
	}
	m := newMasker(to, secrets)
	var out []string
	shown := map[string]bool{} // lines already printed, keyed by their text and that of their parents
	add := func(sign string, lines []string, begin, end int) {
		for i := begin; i < end; i++ {
			if len(out) > maxLines {
				out = append(out, "") // placeholder, only counted for "and N more"
				continue
			}
			path := ""
			for _, p := range parents(lines, i) {
				if path += lines[p] + "\n"; !shown[path] {
					shown[path] = true
					out = append(out, "  "+display(m.line(lines, p)))
				}
			}
			shown[path+lines[i]+"\n"] = true
			out = append(out, sign+display(m.line(lines, i)))
		}
	}
	for _, op := range difflib.NewMatcher(from, to).GetOpCodes() {
		if op.Tag != 'e' { // equal
			add("- ", from, op.I1, op.I2)
			add("+ ", to, op.J1, op.J2)
		}
	}
	return listing.First(out, maxLines)
}

// splitLines drops the continuation marks of unit files, so that a new last flag changes one line, not two.
func splitLines(text string) []string {
	var lines []string
	for line := range strings.Lines(text) {
		lines = append(lines, strings.TrimSuffix(strings.TrimRight(line, "\r\n"), ` \`))
	}
	return lines
}

// parents returns the indexes of the lines that line i is nested in by its indentation, outermost first.
func parents(lines []string, i int) []int {
	var out []int
	for depth := indentation(lines[i]); depth > 0 && i >= 0; i-- {
		text := strings.TrimSpace(lines[i])
		if d := indentation(lines[i]); d < depth && text != "" && text[0] != '#' {
			out, depth = append(out, i), d
		}
	}
	slices.Reverse(out)
	return out
}

func indentation(line string) int {
	text := strings.TrimLeft(line, " \t")
	if strings.HasPrefix(text, "- ") { // YAML does not indent the items of a list
		return len(line) - len(text) + 1
	}
	return len(line) - len(text)
}

func display(line string) string {
	return plan.Printable(listing.Cut(line, maxLineLength))
}
