package inventory

import (
	"regexp"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
)

// sources has the lines of the inventory files by file name, so that problems can quote them. Lines with a secret
// are empty. Whole lines are removed because that needs no parser and works in files that do not parse.
type sources map[string][]string

// secretWords are a fast pre-check for secretName: a line can only match if it contains one of them.
var secretWords = []string{"passw", "passphrase", "secret", "token", "sensitive"}

// Secrets are found by attribute name (secretName), so that misspelt and misplaced passwords are hidden as well. A
// value that only refers to a secret, such as file("…") or var.NAME, may be shown (reference).
var (
	secretName = regexp.MustCompile(`(?i)[a-z_-]*(passw|passphrase|secret|token)[a-z_-]*"?\s*[=:]|\bsensitive\(`)
	reference  = regexp.MustCompile(`^\s*("\$\{)?((file|env)\("|(var|local|each)\.)`)
	heredoc    = regexp.MustCompile(`^\s*<<-?\s*(\w+)`)

	sensitiveVariable = regexp.MustCompile(`\bsensitive"?\s*[=:]\s*true`)
	variableDefault   = regexp.MustCompile(`\bdefault"?\s*[=:]`)
)

// add stores the lines of a file, without those that hold secrets.
func (s sources) add(f file) {
	lines := strings.Split(string(f.src), "\n")
	s[f.name] = lines
	// Hide the default of a sensitive variable before the file is parsed: renamed to "secret", it is cleared by the
	// next loop. The defaults of other variables in the file are hidden as well.
	if strings.Contains(string(f.src), "sensitive") && sensitiveVariable.Match(f.src) {
		for i, l := range lines {
			if variableDefault.MatchString(l) {
				lines[i] = "secret =" + l[variableDefault.FindStringIndex(l)[1]:]
			}
		}
	}
	for i := 0; i < len(lines); {
		n := secretLines(lines[i:])
		clear(lines[i : i+n])
		i += max(n, 1)
	}
	for i, l := range lines {
		lines[i] = strings.TrimSuffix(l, "\r")
	}
}

// secretLines returns the number of lines spanned by a secret that starts in lines[0], or 0 if there is none.
func secretLines(lines []string) int {
	n := 0
	lower := strings.ToLower(lines[0])
	if !slices.ContainsFunc(secretWords, func(w string) bool { return strings.Contains(lower, w) }) {
		return 0 // most lines end here; the regular expression is slow
	}
	for _, m := range secretName.FindAllStringIndex(lines[0], -1) {
		value := lines[0][m[1]:]
		if reference.MatchString(value) {
			continue
		}
		n = max(n, 1)
		if h := heredoc.FindStringSubmatch(value); h != nil {
			n = max(n, untilMarker(lines, h[1]))
		} else if strings.TrimSpace(value) == "" { // JSON may put the value on the next line
			n = max(n, min(2, len(lines)))
		}
	}
	return n
}

// untilMarker returns the number of lines of a heredoc, up to and including its end marker.
func untilMarker(lines []string, marker string) int {
	for i, l := range lines {
		if i > 0 && strings.TrimSpace(l) == marker {
			return i + 1
		}
	}
	return len(lines)
}

// hide removes the lines of r.
func (s sources) hide(r diag.Range) {
	lines := s[r.File]
	for i := r.Start.Line; i <= r.End.Line && i <= len(lines); i++ {
		if i > 0 {
			lines[i-1] = ""
		}
	}
}

// line returns the source line at the start of r. It is empty if there is none or if it has a
// secret.
func (s sources) line(r diag.Range) string {
	lines := s[r.File]
	if r.Start.Line < 1 || r.Start.Line > len(lines) {
		return ""
	}
	return lines[r.Start.Line-1]
}

// quote sets the source line of each problem that has a position.
func (s sources) quote(ps diag.Problems) {
	for i, p := range ps {
		if p.At != nil && p.Source == "" {
			ps[i].Source = s.line(*p.At)
		}
	}
}
