package guide

import (
	"regexp"
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// gap is what separates columns.
const gap = "  "

// cell matches one cell of a Markdown table row. \| is an escaped bar inside the cell.
var cell = regexp.MustCompile(`(?:\\\||[^|])+`)

// writeTable renders the lines of a Markdown table as plain text, with columns that fit their content. If the table
// is wider than width, the widest columns are wrapped.
func writeTable(b *strings.Builder, lines []string, width int) {
	var rows [][]string
	for _, line := range lines {
		var row []string
		for _, text := range cell.FindAllString(strings.TrimSpace(line), -1) {
			row = append(row, inline(strings.TrimSpace(strings.ReplaceAll(text, `\|`, "|"))))
		}
		rows = append(rows, row)
	}
	if len(rows) > 1 { // the second line only says how columns are aligned
		rows = append(rows[:1], rows[2:]...)
	}
	widths := columns(rows, width)
	for n, row := range rows {
		writeRow(b, row, widths)
		if n == 0 {
			var rule []string
			for _, w := range widths {
				rule = append(rule, strings.Repeat("-", w))
			}
			b.WriteString(strings.Join(rule, gap) + "\n")
		}
	}
}

// columns returns the column widths. It narrows the widest columns until the table fits into width, but never
// below their longest word.
func columns(rows [][]string, width int) []int {
	widths := make([]int, len(rows[0]))
	least := make([]int, len(rows[0])) // the longest word
	for _, row := range rows {
		for n, text := range row[:min(len(row), len(widths))] {
			widths[n] = max(widths[n], ansi.StringWidth(text))
			for _, w := range strings.Fields(text) {
				least[n] = max(least[n], ansi.StringWidth(w))
			}
		}
	}
	total := len(gap) * (len(widths) - 1)
	for _, w := range widths {
		total += w
	}
	for ; total > width; total-- {
		widest := -1
		for n, w := range widths {
			if w > least[n] && (widest < 0 || w > widths[widest]) {
				widest = n
			}
		}
		if widest < 0 {
			break
		}
		widths[widest]--
	}
	return widths
}

// writeRow writes a row, in as many lines as its highest cell has.
func writeRow(b *strings.Builder, row []string, widths []int) {
	cells := make([][]string, len(widths))
	height := 1
	for n := range cells {
		if n < len(row) {
			cells[n] = wrap(row[n], widths[n])
		}
		height = max(height, len(cells[n]))
	}
	for y := range height {
		line := ""
		for n, c := range cells {
			text := ""
			if y < len(c) {
				text = c[y]
			}
			line += text + strings.Repeat(" ", max(0, widths[n]-ansi.StringWidth(text))) + gap
		}
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
}
