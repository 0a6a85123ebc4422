package zebos

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Script is a batch of ZebOS (BIG-IP routing) statements, translated for one call of FRRouting's shell
// vtysh. It maps the translated lines back to the input lines, for error messages.
type Script struct {
	lines   []string       // FRR commands
	from    []int          // input line number of each element of lines
	shown   map[int]string // input lines by number, with secrets redacted
	secrets []string       // passwords in the script, to be masked in FRR's output
}

// NewScript translates statements in their order.
func NewScript(statements []Statement) Script {
	s := Script{shown: map[int]string{}}
	var open []string // the commands that entered the blocks that the script is in, outermost first
	for _, st := range statements {
		if st.rule == nil {
			continue // a comment, or another line without effect
		}
		s.note(st)
		commands := st.rule.commands(st.args, st.negated)
		if len(commands) == 0 {
			continue
		}
		// Leave the blocks that the statement is not in, and enter those that it needs (st.block).
		shared := common(open, st.block)
		s.close(open[shared:], st.line)
		for _, b := range st.block[shared:] {
			s.add(b, st.line)
		}
		open = st.block
		for _, c := range commands {
			s.add(c, st.line)
		}
		switch {
		// The statement starts a new BGP process. Add the companions: the lines that give it ZebOS's defaults.
		case st.fresh:
			for _, c := range companions.session {
				s.add(c, st.line)
			}
			s.add(family, st.line)
			for _, c := range companions.family {
				s.add(c, st.line)
			}
			s.add("exit-address-family", st.line)
			open = commands
		case !st.negated && (st.rule.opens == RouterBGP || st.rule.opens == RouteMap):
			open = commands
		}
	}
	if n := len(s.from); n > 0 {
		s.close(open, s.from[n-1])
	}
	return s
}

// note records the redacted text of a statement and its password, if any, for Refusals.
func (s *Script) note(st Statement) {
	text := st.rule.zebosForm.render(st.args, st.negated)
	if st.negated {
		text = "no " + text
	}
	s.shown[st.line] = Redact(text)
	if secret := st.args["secret"]; secret != "" {
		s.secrets = append(s.secrets, secret)
	}
}

func (s *Script) add(command string, line int) {
	s.lines = append(s.lines, command)
	s.from = append(s.from, line)
}

// close leaves blocks, the innermost first.
func (s *Script) close(blocks []string, line int) {
	for _, b := range slices.Backward(blocks) {
		if b == family {
			s.add("exit-address-family", line)
		} else {
			s.add("exit", line)
		}
	}
}

// common returns the length of the common prefix of a and b.
func common(a, b []string) int {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// Empty reports whether the script has no lines.
func (s Script) Empty() bool { return len(s.lines) == 0 }

// Text is the script for vtysh; it may hold secrets.
func (s Script) Text() string {
	if s.Empty() {
		return ""
	}
	return strings.Join(s.lines, "\n") + "\n"
}

// Refusal is an input line that FRR rejected.
type Refusal struct {
	Line   int    // 0 when FRR did not say which
	Text   string // the line, with secrets redacted
	Reason string
}

// refused matches vtysh's message about a rejected line of the script.
var refused = regexp.MustCompile(`^line (\d+): `)

// Refusals returns the input lines that FRR rejected, from vtysh's output. vtysh writes reasons to stdout and line
// numbers to stderr, so they are paired by their order. If the counts differ, every refusal gets all reasons.
func (s Script) Refusals(stdout, stderr string) []Refusal {
	var reasons []string
	for line := range strings.Lines(scrub(stdout, s.secrets)) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "%") {
			reasons = append(reasons, strings.TrimSpace(strings.TrimPrefix(line, "%")))
		}
	}
	var out []Refusal
	for line := range strings.Lines(stderr) {
		m := refused.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		n, _ := strconv.Atoi(m[1])
		if n < 1 || n > len(s.from) {
			continue
		}
		from := s.from[n-1]
		r := Refusal{Line: from, Text: s.shown[from]}
		if strings.Contains(line, "Unknown command") {
			r.Reason = "FRR does not know this form"
		}
		out = append(out, r)
	}
	if len(out) == 0 { // report an error even if it has no line number
		for _, reason := range reasons {
			out = append(out, Refusal{Reason: reason})
		}
		return out
	}
	open := 0 // the number of refusals that still need a reason
	for _, r := range out {
		if r.Reason == "" {
			open++
		}
	}
	next := 0
	for i := range out {
		switch {
		case out[i].Reason != "":
		case open == len(reasons):
			out[i].Reason = reasons[next]
			next++
		case len(reasons) > 0:
			out[i].Reason = strings.Join(reasons, "; ")
		default:
			out[i].Reason = "FRR gave no reason"
		}
	}
	return slices.CompactFunc(out, func(a, b Refusal) bool { return a.Line == b.Line && a.Reason == b.Reason })
}
