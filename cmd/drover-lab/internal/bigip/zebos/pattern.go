package zebos

import (
	"strings"
)

// A pattern is the grammar of one command of ZebOS (the BIG-IP's routing suite) or FRRouting (FRR):
//
//	word             a keyword
//	<name:kind>      an argument
//	[ … ]            an optional part
//	~                where the "no" form may end
//
// In "<name:kind?v>", v is a default that FRR does not print. An optional part whose argument equals v is
// omitted when the line is rendered.
type pattern []elem

// elem is one element of a pattern: a keyword, an argument, an optional part or the ~ marker.
type elem struct {
	lit  string  // keyword
	name string  // the name of an argument
	kind kind    // the type of an argument; nil for other elements
	skip string  // the argument's default, which FRR does not print
	opt  pattern // optional part
	stop bool    // ~
}

// parsePattern parses a pattern. It panics on invalid syntax, because all patterns are constants of this package.
func parsePattern(s string) pattern {
	p, rest := parseElems(strings.Fields(s))
	if len(rest) > 0 {
		panic("zebos: unbalanced pattern " + s)
	}
	return p
}

// parseElems parses words up to an unmatched "]", and also returns the words that remain.
func parseElems(words []string) (pattern, []string) {
	var p pattern
	for len(words) > 0 {
		w := words[0]
		words = words[1:]
		switch {
		case w == "[":
			var inner pattern
			inner, words = parseElems(words)
			if len(words) == 0 || words[0] != "]" {
				panic("zebos: optional part without end")
			}
			words = words[1:]
			p = append(p, elem{opt: inner})
		case w == "]":
			return p, append([]string{w}, words...)
		case w == "~":
			p = append(p, elem{stop: true})
		case strings.HasPrefix(w, "<"):
			name, k, ok := strings.Cut(strings.Trim(w, "<>"), ":")
			if !ok {
				panic("zebos: argument without kind: " + w)
			}
			k, skip, _ := strings.Cut(k, "?")
			p = append(p, elem{name: name, kind: parseKind(k), skip: skip})
		default:
			p = append(p, elem{lit: w})
		}
	}
	return p, nil
}

// args maps the names of a pattern's arguments to their values.
type args map[string]string

// How well a word fitted; lower is better. Keywords spelled out win over
// abbreviated ones, and those over arguments.
const (
	fitExact = iota
	fitAbbreviated
	fitArgument
)

// match is the result of matching a line against a pattern.
type match struct {
	ok         bool
	args       args
	fit        []byte // fitExact, fitAbbreviated or fitArgument for each word
	reached    int    // words that fitted before the first that did not
	incomplete bool   // all words fitted, more were needed
}

// style says how strictly a line is read.
type style struct {
	abbreviate bool // keywords may be abbreviated, as in user input but not in FRR's output
	negated    bool // the line had a "no", so it may end at ~
}

func (p pattern) match(words []string, st style) match {
	m := matcher{words: words, style: st}
	fit := make([]byte, len(words))
	got := args{}
	m.ok = m.walk(p, 0, fit, got, nil)
	return match{ok: m.ok, args: got, fit: fit, reached: m.reached, incomplete: !m.ok && m.short && m.reached == len(words)}
}

// matcher holds the state of one backtracking match.
type matcher struct {
	style
	words   []string
	ok      bool
	reached int  // the most words that any attempt has matched
	short   bool // an attempt ran out of words
}

// walk matches p against the words from index i. If p is an optional part, rest matches the remainder of the
// enclosing pattern. It records each word's rank in fit, and the arguments in got.
func (m *matcher) walk(p pattern, i int, fit []byte, got args, rest func(i int) bool) bool {
	m.reached = max(m.reached, i)
	if len(p) == 0 {
		if rest != nil {
			return rest(i)
		}
		return i == len(m.words)
	}
	e := p[0]
	switch {
	case e.stop:
		if m.negated && i == len(m.words) && rest == nil {
			return true
		}
		return m.walk(p[1:], i, fit, got, rest)
	case e.opt != nil:
		next := func(i int) bool { return m.walk(p[1:], i, fit, got, rest) }
		if i < len(m.words) && m.walk(e.opt, i, fit, got, next) {
			return true
		}
		for _, o := range e.opt { // discard the arguments of a partial match
			delete(got, o.name)
		}
		return next(i)
	case i == len(m.words):
		m.short = true
		return false
	case e.kind != nil:
		v, used, ok := m.argument(e.kind, i, fit)
		if !ok {
			return false
		}
		if v != e.skip || e.skip == "" {
			got[e.name] = v
		}
		return m.walk(p[1:], i+used, fit, got, rest)
	}
	if !m.keyword(e.lit, i, fit) {
		return false
	}
	return m.walk(p[1:], i+1, fit, got, rest)
}

func (m *matcher) keyword(lit string, i int, fit []byte) bool {
	switch w := m.words[i]; {
	case w == lit:
		fit[i] = fitExact
	case m.abbreviate && strings.HasPrefix(lit, w):
		fit[i] = fitAbbreviated
	default:
		return false
	}
	return true
}

func (m *matcher) argument(k kind, i int, fit []byte) (string, int, bool) {
	if e, ok := k.(enum); ok {
		full, exact, ok := e.pick(m.words[i])
		fit[i] = fitExact
		if !exact {
			fit[i] = fitAbbreviated
		}
		return full, 1, ok && (exact || m.abbreviate)
	}
	v, used, ok := k.read(m.words[i:])
	if !ok {
		return "", 0, false
	}
	for j := range used {
		fit[i+j] = fitArgument
	}
	return v, used, true
}

// render formats the pattern with the arguments a. If cut is set, the line ends at the ~ marker.
func (p pattern) render(a args, cut bool) string {
	words, _ := p.words(a, cut)
	return strings.Join(words, " ")
}

// words is like render, but returns the separate words, and false if a required argument is missing. It omits
// optional parts with missing arguments.
func (p pattern) words(a args, cut bool) ([]string, bool) {
	var out []string
	for _, e := range p {
		switch {
		case e.stop:
			if cut {
				return out, true
			}
		case e.opt != nil:
			if inner, ok := e.opt.words(a, cut); ok {
				out = append(out, inner...)
			}
		case e.kind != nil:
			v, ok := a[e.name]
			if !ok {
				return out, false
			}
			out = append(out, v)
		default:
			out = append(out, e.lit)
		}
	}
	return out, true
}
