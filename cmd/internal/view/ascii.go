package view

import (
	"io"
	"strings"
	"sync"
	"unicode/utf8"
)

// ASCII returns a writer that replaces all non-ASCII characters. Puppet parses a command's output in the
// encoding of its own locale. An agent that runs as a service often has none, and then reports "invalid
// byte sequence in US-ASCII" instead of the output.
func ASCII(to io.Writer) io.Writer { return &ascii{to: to} }

type ascii struct {
	mu   sync.Mutex
	to   io.Writer
	rest []byte // the beginning of a character whose end has not been written yet
}

// inASCII has replacements for the characters that drover itself uses. None contains a double quote or a
// backslash, so they are safe inside JSON strings.
var inASCII = map[rune]string{
	'…': "...", '→': "->", '×': "x", '−': "-", '–': "-", '—': "-", '·': "-", '±': "+-", '÷': "/", '≤': "<=", '≥': ">=",
	'Σ': "sum of", '⌊': "floor(", '⌋': ")", '⌈': "ceil(", '⌉': ")", 'µ': "u", 'μ': "u", '“': "'", '”': "'", '„': "'", '‘': "'", '’': "'", '●': "*",
}

// Write also accepts invalid UTF-8, which the output of hosts may contain.
func (a *ascii) Write(p []byte) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	text := append(a.rest, p...)
	a.rest = nil
	var b strings.Builder
	for len(text) > 0 && utf8.FullRune(text) {
		r, size := utf8.DecodeRune(text)
		text = text[size:]
		switch known, ok := inASCII[r]; {
		case r < utf8.RuneSelf:
			b.WriteByte(byte(r))
		case ok:
			b.WriteString(known)
		default:
			b.WriteByte('?')
		}
	}
	a.rest = append(a.rest, text...)
	if b.Len() == 0 {
		return len(p), nil
	}
	if _, err := io.WriteString(a.to, b.String()); err != nil {
		return 0, err
	}
	return len(p), nil
}
