package ssh

import "strings"

// matchList evaluates an ssh pattern list: at least one pattern must match, and no pattern negated with `!`.
func matchList(patterns []string, s string) bool {
	found := false
	for _, p := range patterns {
		p, negated := strings.CutPrefix(p, "!")
		if p == "" || !matchOne(p, s) {
			continue
		}
		if negated {
			return false
		}
		found = true
	}
	return found
}

// matchOne matches a pattern with `*` and `?`, ignoring case, as ssh does.
func matchOne(pattern, s string) bool {
	pattern, s = strings.ToLower(pattern), strings.ToLower(s)
	p, i := 0, 0
	star, from := -1, 0 // the position of the last `*` in pattern, and where its match ends in s
	for i < len(s) {
		switch {
		case p < len(pattern) && pattern[p] == '*':
			star, from = p, i
			p++
		case p < len(pattern) && (pattern[p] == '?' || pattern[p] == s[i]):
			p++
			i++
		case star >= 0: // backtrack: let the last `*` match one more byte
			from++
			p, i = star+1, from
		default:
			return false
		}
	}
	return strings.Trim(pattern[p:], "*") == ""
}
