package redact

import (
	"cmp"
	"encoding/base64"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/droverctl/drover/provision/host"
)

// mask replaces a secret.
const mask = "***"

// Cleaner redacts secrets by value and by pattern. The zero value uses only patterns. It is safe
// for concurrent use.
type Cleaner struct {
	mu     sync.RWMutex
	values []string // the longest first
}

// Hide registers a secret, including its Go-quoted, shell-quoted and base64 forms.
func (c *Cleaner) Hide(secret string) {
	if secret == "" {
		return
	}
	quoted := strconv.Quote(secret)
	forms := []string{
		secret, quoted[1 : len(quoted)-1], strings.ReplaceAll(secret, "'", `'\''`), strings.Trim(host.Quote(secret), "'"),
		base64.StdEncoding.EncodeToString([]byte(secret)),
	}
	// Output may contain a single line of a multi-line secret.
	for line := range strings.Lines(secret) {
		if line = strings.TrimSpace(line); len(line) >= shortestLine {
			forms = append(forms, line)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.values = append(c.values, forms...)
	slices.SortFunc(c.values, func(a, b string) int { return cmp.Or(cmp.Compare(len(b), len(a)), cmp.Compare(a, b)) })
	c.values = slices.Compact(c.values)
}

// shortestLine is the minimum length of a line that is redacted on its own. It exempts lines such
// as a closing brace.
const shortestLine = 8

var pemKey = regexp.MustCompile(`(?s)-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----.*?(-----END [A-Z0-9 ]*PRIVATE KEY-----|$)`)

// patterns match the secrets that drover generates, which are not in the inventory:
// bootstrap tokens and 32-byte keys in base64.
var patterns = []*regexp.Regexp{
	regexp.MustCompile(`\b[a-z0-9]{6}\.[a-z0-9]{16}\b`),
	regexp.MustCompile(`[A-Za-z0-9+/]{43}=`),
}

var (
	long = regexp.MustCompile(`[A-Za-z0-9+/]{64,}={0,2}`) // a long run of base64 characters
	hex  = regexp.MustCompile(`^[0-9a-f]*$`)
)

// Clean returns text with all secrets masked.
func (c *Cleaner) Clean(text string) string { return maskPatterns(c.maskWhole(text)) }

// maskWhole masks the registered secrets and private keys. It comes first, because they are not recognized once a part
// of them is masked.
func (c *Cleaner) maskWhole(text string) string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, v := range c.values {
		text = strings.ReplaceAll(text, v, mask)
	}
	return pemKey.ReplaceAllString(text, mask)
}

func maskPatterns(text string) string {
	for _, l := range patterns {
		text = l.ReplaceAllString(text, mask)
	}
	// Long base64 may be a line of a PEM key. Hex digests and SSH public keys, which start with
	// AAAA, use the same alphabet but are not secret.
	return long.ReplaceAllStringFunc(text, func(s string) string {
		if hex.MatchString(s) || strings.HasPrefix(s, "AAAA") {
			return s
		}
		return mask
	})
}
