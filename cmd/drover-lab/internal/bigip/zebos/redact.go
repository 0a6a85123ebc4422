package zebos

import (
	"strings"
)

// This file keeps BGP passwords out of the error messages of a lab router.

// hidden replaces a secret.
const hidden = "***"

// Redact masks the secrets in a router configuration line, for use in messages. In a "neighbor" line it also
// masks everything after an unknown keyword, which could be a mistyped "password".
func Redact(line string) string {
	words := strings.Fields(line)
	for i, w := range words[:max(0, len(words)-1)] {
		w = strings.ToLower(w)
		if strings.Contains(w, "pass") || strings.Contains(w, "secret") || strings.Contains(w, "pwd") || strings.Contains(w, "key") {
			return strings.Join(append(words[:i+1:i+1], hidden), " ")
		}
	}
	// The form is "[no] neighbor PEER KEYWORD VALUE…". Any word that begins with "ne" counts as "neighbor", because
	// it may be abbreviated or mistyped.
	i := 0
	if len(words) > 0 && words[0] == "no" {
		i = 1
	}
	if len(words) > i+3 && len(words[i]) > 1 && strings.HasPrefix("neighbor", words[i][:2]) && !harmless(words[i+2]) {
		return strings.Join(append(words[:i+3:i+3], hidden), " ")
	}
	return strings.Join(words, " ")
}

// harmless reports whether word is an unabbreviated keyword of the "neighbor" command that takes no secret.
func harmless(word string) bool {
	if word == "password" {
		return false
	}
	// Look for the word in the table of known commands, as in "neighbor PEER word".
	for _, r := range rules() {
		if len(r.zebosForm) > 2 && r.zebosForm[0].lit == "neighbor" && r.zebosForm[2].lit == word {
			return true
		}
	}
	return false
}

// scrub masks the given secrets in text, which is output of FRRouting.
func scrub(text string, secrets []string) string {
	for _, s := range secrets {
		text = strings.ReplaceAll(text, s, hidden)
	}
	return text
}
