package hosttest

import "strings"

// This file undoes host.Header, host.Whole and host.Then. The code between them is never read, so that editing a
// script does not break its simulation.

// Header is the name and the variables of a script.
type Header struct {
	Name  string // as given to host.Header; empty if there is no header
	Vars  map[string]string
	Whole bool // host.Whole has wrapped the script
}

// Header returns the header of the script that the command runs.
func (c Call) Header() Header { return ReadHeader(string(c.Stdin)) }

// Header returns the header of the script that the operation has run.
func (op Op) Header() Header { return ReadHeader(string(op.Stdin)) }

// ReadHeader returns the header at the start of a script. A variable may hold another script.
func ReadHeader(script string) Header {
	lines := strings.SplitN(strings.TrimPrefix(script, wholeBegins), "\n", 4) // the name, the locale, PATH, and the rest
	name, ok := strings.CutPrefix(lines[0], "# drover ")
	if !ok || len(lines) < 4 {
		return Header{}
	}
	h, rest := Header{name, map[string]string{}, strings.HasPrefix(script, wholeBegins)}, lines[3]
	for rest != "" && rest[0] != '\n' {
		name, quoted, _ := strings.Cut(rest, "=")
		h.Vars[name], rest, _ = unquote(quoted)
	}
	return h
}

// Lines returns the items of a variable that has one on each line.
func (h Header) Lines(name string) []string {
	return strings.FieldsFunc(h.Vars[name], func(r rune) bool { return r == '\n' })
}

// unquote reads what host.Quote has written, up to the newline after it. ok is false if that is missing.
func unquote(text string) (value, rest string, ok bool) {
	var b strings.Builder
	for {
		at := strings.IndexAny(text, "'\\\n")
		if at < 0 {
			return "", "", false
		}
		b.WriteString(text[:at])
		switch text[at] {
		case '\n':
			return b.String(), text[at+1:], true
		case '\\': // only before a quote
			b.WriteByte('\'')
			text = strings.TrimPrefix(text[at+1:], "'")
		default:
			value, text, _ = strings.Cut(text[at+1:], "'")
			b.WriteString(value)
		}
	}
}

// What host.Whole puts around a script.
const wholeBegins, wholeEnds = "drover() {\n", "\n}\ndrover\n"

// isCut reports whether a script of host.Whole has not arrived completely.
func isCut(script string) bool {
	return strings.HasPrefix(script, wholeBegins) && !strings.HasSuffix(script, wholeEnds)
}

// splitThen separates a command from the script that host.Then has appended to it, which is nil if there is none.
func splitThen(c Call) (Call, *Call) {
	const then = "\nexec sh -c "
	text := c.Script
	if text == "" {
		text = string(c.Stdin)
	}
	at := strings.LastIndex(text, then+"'# drover ")
	if at < 0 {
		return c, nil
	}
	next, _, ok := unquote(text[at+len(then):])
	if !ok {
		return c, nil
	}
	if c.Script == "" {
		c.Stdin = []byte(text[:at+1])
	}
	return c, &Call{Argv: []string{"sh", "-s"}, Stdin: []byte(next)}
}
