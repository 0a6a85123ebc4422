// Package guidetest compares the reference pages of the guide with the code that generates them.
// `go test ./PACKAGE -update` writes the pages.
package guidetest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Page compares a page with text or, with update, writes it.
func Page(t testing.TB, update bool, name, text string) {
	t.Helper()
	compare(t, update, name, func(string) string { return text })
}

// Section compares a section of a page with text or, with update, writes it. The text begins with
// the heading. The section ends at the next heading of the second level. Several packages can write
// sections of one page.
func Section(t testing.TB, update bool, name, text string) {
	t.Helper()
	compare(t, update, name, func(page string) string { return replaceSection(page, text) })
}

// replaceSection returns page with text in place of the section with the same heading. A new
// section is added at the end.
func replaceSection(page, text string) string {
	heading, _, _ := strings.Cut(text, "\n")
	text = strings.TrimSpace(text) + "\n"
	before, rest, found := strings.Cut("\n"+page, "\n"+heading+"\n")
	if !found {
		return strings.TrimSpace(page+"\n"+text) + "\n"
	}
	if _, after, more := strings.Cut(rest, "\n## "); more {
		text += "\n## " + after
	}
	return strings.TrimPrefix(before+"\n"+text, "\n")
}

// compare compares a page with the result of want or, with update, writes it.
func compare(t testing.TB, update bool, name string, want func(page string) string) {
	t.Helper()
	file := filepath.Join(repository(t), "cmd", "internal", "guide", name+".md")
	have, err := os.ReadFile(file)
	if err != nil && !(update && os.IsNotExist(err)) {
		t.Fatal(err)
	}
	text := want(string(have))
	if update {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if d := cmp.Diff(string(have), text); d != "" {
		t.Errorf("%s.md does not match the code; update it with `make golden` (-page +code):\n%s", name, d)
	}
}

// repository returns the root directory of the module that is tested.
func repository(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
		if dir == filepath.Dir(dir) {
			t.Fatal("no go.mod in the working directory or above it")
		}
		dir = filepath.Dir(dir)
	}
}

// word matches a word or an inline code span. Line breaks never split one.
var word = regexp.MustCompile("(?:`[^`]*`|\\S)+")

// Wrap breaks text into lines of at most 100 characters, each of which begins with indent.
func Wrap(text, indent string) string {
	var lines []string
	line := indent
	for _, w := range word.FindAllString(text, -1) {
		if len([]rune(line))+len([]rune(w)) > 100 && line != indent {
			lines = append(lines, strings.TrimRight(line, " "))
			line = indent
		}
		line += w + " "
	}
	return strings.Join(append(lines, strings.TrimRight(line, " ")), "\n")
}

// Item formats an item of a list. An item within another item is indented by two spaces.
func Item(indent, text string) string {
	return indent + "- " + strings.TrimSpace(Wrap(text, indent+"  ")) + "\n"
}

// Sentences joins a message and its fix into two sentences.
func Sentences(message, fix string) string { return withPeriod(message) + " Fix: " + withPeriod(fix) }

func withPeriod(sentence string) string {
	if strings.HasSuffix(sentence, ".") || strings.HasSuffix(sentence, "?") {
		return sentence
	}
	return sentence + "."
}
