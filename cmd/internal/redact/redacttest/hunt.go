// Package redacttest searches test output for secrets, in all common encodings.
package redacttest

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/droverctl/drover/provision/host"
)

// forms returns the encodings of a secret.
func forms(secret string) []string {
	asJSON, _ := json.Marshal(secret) // cannot fail for a string
	all := []string{
		secret, hex.EncodeToString([]byte(secret)), strings.ToUpper(hex.EncodeToString([]byte(secret))),
		url.QueryEscape(secret), url.PathEscape(secret),
		strings.Trim(strconv.Quote(secret), `"`), strings.Trim(string(asJSON), `"`),
		strings.Trim(host.Quote(secret), "'"), strings.ReplaceAll(secret, "'", `'\''`), strings.ReplaceAll(secret, "'", `'"'"'`),
	}
	// A substring has three base64 encodings, depending on its offset. The first and last
	// characters also depend on the adjacent bytes, so they are cut off.
	for skip := range 3 {
		for _, alphabet := range []*base64.Encoding{base64.RawStdEncoding, base64.RawURLEncoding} {
			text := alphabet.EncodeToString([]byte(strings.Repeat("x", skip) + secret))
			all = append(all, text[(skip*8+5)/6:len(text)-1])
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Hunt is a set of secrets to search for. The zero value is empty.
type Hunt struct {
	forms map[string]string // encoded secret → its description
}

// Add registers a secret; what describes it in findings.
func (h *Hunt) Add(what, secret string) {
	if h.forms == nil {
		h.forms = map[string]string{}
	}
	for _, f := range forms(secret) {
		h.forms[f] = what
	}
}

// AddKeys registers the KeyLines of text and returns their number.
func (h *Hunt) AddKeys(what, text string) int {
	lines := KeyLines(text)
	for _, line := range lines {
		h.Add(what, line)
	}
	return len(lines)
}

var keys = regexp.MustCompile(`(?s)-----BEGIN ([A-Z ]*)PRIVATE KEY-----\n(.*?)-----END`)

// KeyLines returns the lines of the PEM private keys in text that hold secret material: the first
// line of a SEC 1 EC key, and all but the last line of other keys. The remaining lines may hold the
// public key, which also appears elsewhere.
func KeyLines(text string) (lines []string) {
	for _, m := range keys.FindAllStringSubmatch(text, -1) {
		of := strings.Fields(m[2])
		if n := max(1, len(of)-1); m[1] != "EC " && len(of) > 0 {
			lines = append(lines, of[:n]...)
		} else {
			lines = append(lines, of[:min(1, len(of))]...)
		}
	}
	return lines
}

// Size returns the number of encoded secrets.
func (h *Hunt) Size() int { return len(h.forms) }

// In describes each registered secret that text contains. It also reports any PEM private key.
func (h *Hunt) In(text string) []string {
	var found []string
	for f, what := range h.forms {
		if at := strings.Index(text, f); at >= 0 {
			found = append(found, fmt.Sprintf("%s as %q: %q", what, f, text[max(0, at-80):min(len(text), at+len(f)+40)]))
		}
	}
	if strings.Contains(text, "PRIVATE KEY") {
		found = append(found, "a private key")
	}
	return found
}
