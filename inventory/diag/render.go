package diag

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
)

// Render writes the problems as text, in their order: position and summary, the source line with
// the mistake underlined, the detail, and the fix or the waiver.
func (ps Problems) Render(w io.Writer) error {
	var b strings.Builder
	for i, p := range ps {
		if i > 0 {
			b.WriteByte('\n')
		}
		p.render(&b)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func (p Problem) render(b *strings.Builder) {
	fmt.Fprintln(b, printable(p.Error()))
	if p.At != nil && p.Source != "" {
		number := fmt.Sprint(p.At.Start.Line)
		gutter := strings.Repeat(" ", len(number))
		fmt.Fprintf(b, "  %s | %s\n", number, printable(p.Source))
		fmt.Fprintf(b, "  %s | %s\n", gutter, underline(p.Source, *p.At))
	}
	for _, line := range p.notes() {
		fmt.Fprintf(b, "  %s\n", printable(line))
	}
}

// Paragraph returns the text, the detail, and the fix or the waiver, each on lines of its own. Unlike Render, it has
// no position, severity or indentation.
func (p Problem) Paragraph() string {
	return strings.Join(append([]string{p.Text()}, p.notes()...), "\n")
}

// notes returns the lines that follow the summary: those of the detail, and the advice.
func (p Problem) notes() []string {
	return slices.DeleteFunc(append(strings.Split(p.Detail, "\n"), p.Advice()), func(line string) bool { return line == "" })
}

// Advice returns "waived: REASON" for a waived problem, and otherwise "fix: FIX", or "" if there is no fix.
func (p Problem) Advice() string {
	switch {
	case p.Waived != "":
		return "waived: " + p.Waived
	case p.Fix != "":
		return FixLabel + p.Fix
	}
	return ""
}

// underline returns the line of ^ that marks r below the source line. Tabs are kept because their
// width depends on the terminal.
func underline(source string, r Range) string {
	end := r.End.Column
	if r.End.Line != r.Start.Line { // mark to the end of the first line
		end = 1 + width(strings.TrimRightFunc(source, unicode.IsSpace))
	}
	var b strings.Builder
	column := 1
	for _, c := range source {
		if column >= r.Start.Column {
			break
		}
		switch {
		case joins(c):
			continue
		case c == '\t':
			b.WriteByte('\t')
		default:
			b.WriteByte(' ')
		}
		column++
	}
	return b.String() + strings.Repeat("^", max(1, min(end, width(source)+1)-r.Start.Column))
}

// width returns the number of columns of s. Combining characters have no column of their own.
func width(s string) int {
	n := 0
	for _, c := range s {
		if !joins(c) {
			n++
		}
	}
	return n
}

// joins reports whether c takes no column of its own: a combining mark or an invisible format character.
func joins(c rune) bool { return unicode.In(c, unicode.Mn, unicode.Me, unicode.Cf) }

// printable replaces control characters, which a terminal could interpret as commands.
func printable(s string) string {
	return strings.Map(func(c rune) rune {
		if c != '\t' && unicode.IsControl(c) {
			return unicode.ReplacementChar
		}
		return c
	}, s)
}
