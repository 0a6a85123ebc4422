package guide

import (
	"regexp"
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// Text renders Markdown for a terminal of the given width. Code is never wrapped. Headings and bold
// text use ANSI codes, which ansi.Strip removes.
//
// It supports what the pages use: headings, paragraphs, lists, tables, fenced code, comments, links
// and bold text.
func Text(markdown string, width int) string {
	var b strings.Builder
	lines := strings.Split(strings.TrimSpace(markdown), "\n")
	for len(lines) > 0 {
		n := blockLength(lines)
		// avoid a double blank line where a comment was dropped
		if lines[0] != "" || !strings.HasSuffix(b.String(), "\n\n") {
			writeBlock(&b, lines[:n], width)
		}
		lines = lines[n:]
	}
	return strings.Trim(b.String(), "\n") + "\n"
}

const (
	fence   = "```"
	comment = "<!--"
)

var (
	heading = regexp.MustCompile(`^(#{1,6}) +(.*)`)
	item    = regexp.MustCompile(`^( *)([-*]|[0-9]+\.) +`)
)

// blockLength returns the number of lines of the first block: code, a table, a paragraph or a list
// item.
func blockLength(lines []string) int {
	first := lines[0]
	n := 1
	switch {
	case first == "", heading.MatchString(first):
	case strings.HasPrefix(first, fence):
		for n < len(lines) && lines[n] != fence {
			n++
		}
		n = min(n+1, len(lines))
	case strings.HasPrefix(first, comment):
		for !strings.Contains(lines[n-1], "-->") && n < len(lines) {
			n++
		}
	case strings.HasPrefix(first, "|"):
		for n < len(lines) && strings.HasPrefix(lines[n], "|") {
			n++
		}
	default:
		for n < len(lines) && !beginsBlock(lines[n]) {
			n++
		}
	}
	return n
}

func beginsBlock(line string) bool {
	return line == "" || heading.MatchString(line) || item.MatchString(line) ||
		strings.HasPrefix(line, fence) || strings.HasPrefix(line, comment) || strings.HasPrefix(line, "|")
}

// writeBlock renders one block. Comments are dropped, and code is indented.
func writeBlock(b *strings.Builder, lines []string, width int) {
	first := lines[0]
	switch {
	case strings.HasPrefix(first, comment):
	case strings.HasPrefix(first, fence):
		code := lines[1:]
		if n := len(code); n > 0 && code[n-1] == fence {
			code = code[:n-1]
		}
		for _, line := range code {
			b.WriteString(strings.TrimRight("    "+line, " ") + "\n")
		}
	case strings.HasPrefix(first, "|"):
		writeTable(b, lines, width)
	case heading.MatchString(first):
		parts := heading.FindStringSubmatch(first)
		text := inline(parts[2])
		b.WriteString(bold(text) + "\n")
		if under := map[int]string{1: "=", 2: "-"}[len(parts[1])]; under != "" {
			b.WriteString(strings.Repeat(under, ansi.StringWidth(text)) + "\n")
		}
	default:
		mark := item.FindString(first) // the bullet or number of a list item; "" for a paragraph
		text := inline(strings.TrimPrefix(strings.Join(lines, "\n"), mark))
		for n, line := range wrap(text, width-len(mark)) {
			if n > 0 {
				mark = strings.Repeat(" ", len(mark))
			}
			b.WriteString(mark + line + "\n")
		}
	}
}

// marked matches inline markup: code, a link or bold text. Its groups are the link's label, the link's target, and
// the bold text.
var marked = regexp.MustCompile("`[^`]*`|\\[((?:[^\\]`]|`[^`]*`)+)\\]\\(([^)\\s]+)\\)|\\*\\*((?:[^*`]|`[^`]*`)+)\\*\\*")

// inline renders inline markup, and keeps the backticks of code. A link to a page becomes its help
// command; a link to a file becomes its path in the repository.
func inline(text string) string {
	return marked.ReplaceAllStringFunc(text, func(found string) string {
		parts := marked.FindStringSubmatch(found)
		switch found[0] {
		case '`':
			return found
		case '*':
			return word.ReplaceAllStringFunc(inline(parts[3]), bold) // word by word, because lines may wrap between them
		}
		label, target := parts[1], parts[2]
		file, _, _ := strings.Cut(target, "#")
		topic, isPage := strings.CutSuffix(file, ".md")
		command := "`drover help " + topic + "`"
		switch {
		case file == "":
			return label
		case !isPage:
			return label + " (" + strings.ReplaceAll(target, "../", "") + ")"
		case strings.Trim(label, "`") == topic:
			return command
		}
		return label + " (" + command + ")"
	})
}

func bold(text string) string {
	return ansi.NewStyle().Bold().Styled(text)
}

// word matches text that is not wrapped: a word, or inline code including its spaces.
var word = regexp.MustCompile("(?:`[^`]*`|\\S)+")

// wrap breaks text into lines of at most width columns. A longer word is not split.
func wrap(text string, width int) []string {
	var lines []string
	line := ""
	for _, w := range words(text, width) {
		if line != "" && ansi.StringWidth(line)+1+ansi.StringWidth(w) > width {
			lines = append(lines, line)
			line = ""
		}
		line = strings.TrimPrefix(line+" "+w, " ")
	}
	return append(lines, line)
}

// words splits text at the places where a line may break. Inline code stays in one piece unless it exceeds width.
func words(text string, width int) []string {
	var out []string
	for _, w := range word.FindAllString(text, -1) {
		w = strings.ReplaceAll(w, "\n", " ")
		if ansi.StringWidth(w) > width {
			out = append(out, strings.Fields(w)...)
			continue
		}
		out = append(out, w)
	}
	return out
}
