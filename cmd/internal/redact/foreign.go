package redact

import (
	"regexp"
	"slices"
	"strings"
)

// This file finds secrets that drover has never seen, by their form or by the name before them.

// secretName matches the end of the name of a setting that holds a secret. "token-file" and "authorization-mode" hold none.
const secretName = `(?:password|passwd|passphrase|secret|token|credentials?|(?:api|access|private)[-_]?key|key-data|authorization|cookie|signature)`

// secretValue matches a value in quotes, which may be escaped as within a JSON string, or else one word. Its groups are
// the quotes, which stay.
const secretValue = `(?:(\\+")(?:[^"\\]|\\+[^"\\])+(\\+")|(")(?:[^"\\]|\\.)+(")|(')[^']+(')|[^\s"'\\{\[][^\s"\\]*)`

// foreignRule masks one kind of secret in a line that contains one of the words, which saves most searches.
type foreignRule struct {
	words   []string // in lower case
	pattern *regexp.Regexp
	replace string
}

// valueAfter is the replacement for a pattern that is one group followed by secretValue.
const valueAfter = "${1}${2}${4}${6}" + mask + "${3}${5}${7}"

var foreignRules = []foreignRule{
	{[]string{"eyj"}, regexp.MustCompile(`eyJ[\w-]{8,}(\.[\w-]*){0,4}`), mask}, // a JSON Web Token, as of a service account
	{[]string{"age-secret"}, regexp.MustCompile(`AGE-SECRET-KEY-[0-9A-Z-]+`), mask},
	{[]string{"@"}, regexp.MustCompile(`(://)[^\s/"]+@`), "${1}" + mask + "@"},
	{[]string{"bearer ", "basic "}, regexp.MustCompile(`(?i)\b((?:bearer|basic) +)[\w.~+/=-]{8,}`), "${1}" + mask},
	// The routing shell of a BIG-IP, and BIRD
	{[]string{"password "}, regexp.MustCompile(`\b((?:neighbor \S+|username \S+|enable) password +(?:\d +)?)` + secretValue), valueAfter},
	{[]string{"password "}, regexp.MustCompile(`\b(password +\\*")[^"]*?(\\*";)`), "${1}" + mask + "${2}"},
	{[]string{"--"}, regexp.MustCompile(`(?i)(--[\w-]*` + secretName + ` +)` + secretValue), valueAfter},
	{
		[]string{"pass", "secret", "token", "credential", "key", "authorization", "cookie", "signature"},
		regexp.MustCompile(`(?i)(` + secretName + `\\*["']?[ \t]*[=:][ \t]*\[?)` + secretValue), valueAfter,
	},
}

// keyEnd matches the last line of a private key.
var keyEnd = regexp.MustCompile(`-----END [A-Z0-9 ]*PRIVATE KEY-----`)

// keyLine matches the end of a line that may be part of a key in PEM format.
var keyLine = regexp.MustCompile(`(^|\s)[A-Za-z0-9+/]+=*$`)

// CleanForeign is Clean for text that other programs wrote and that leaves the site, such as a journal. It also masks
// tokens, logins in URLs, and what follows a name like "password". When in doubt, it masks.
func (c *Cleaner) CleanForeign(text string) string {
	lines := strings.Split(text, "\n")
	// The end of a journal may begin within a key.
	if end := keyEnd.FindStringIndex(text); end != nil && !strings.Contains(text[:end[0]], "PRIVATE KEY") {
		last := strings.Count(text[:end[0]], "\n")
		lines[last] = mask
		for i := last - 1; i >= 0 && keyLine.MatchString(lines[i]); i-- {
			lines[i] = mask
		}
	}
	lines = strings.Split(c.maskWhole(strings.Join(lines, "\n")), "\n")
	for i, line := range lines {
		lower := strings.ToLower(line)
		for _, r := range foreignRules {
			if slices.ContainsFunc(r.words, func(w string) bool { return strings.Contains(lower, w) }) {
				lines[i] = r.pattern.ReplaceAllString(lines[i], r.replace)
			}
		}
	}
	return maskPatterns(strings.Join(lines, "\n")) // last: it would mask only a part of a token
}
