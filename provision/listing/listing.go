// Package listing formats long lists, long texts, sizes and times, so that all messages show them in the same way.
package listing

import (
	"fmt"
	"strings"
	"time"
)

// Short formats a list on one line, abbreviated as by First. With most = 3: "a, b, c and 4 more".
func Short(items []string, most int) string {
	first := First(items, most)
	if len(first) == len(items) {
		return strings.Join(items, ", ")
	}
	return strings.Join(first[:most], ", ") + " " + first[most]
}

// First truncates a list to the length most and appends an entry such as "and 4 more". A list that is only one
// item too long is returned whole, because the extra entry would take as much room.
func First(items []string, most int) []string {
	if len(items) <= most+1 {
		return items
	}
	return FirstFunc(items, most, func(item string) string { return item })
}

// FirstFunc formats at most the first most items, and appends an entry such as "and 4 more" if there are others.
// It is for items that take several lines, or that are expensive to format.
func FirstFunc[T any](items []T, most int, format func(T) string) []string {
	var out []string
	for _, item := range items[:min(len(items), most)] {
		out = append(out, format(item))
	}
	if more := len(items) - most; more > 0 {
		out = append(out, fmt.Sprintf("and %d more", more))
	}
	return out
}

// Cut returns text, or its first most characters and "…" if it has more.
func Cut(text string, most int) string {
	if r := []rune(text); len(r) > most {
		return string(r[:most]) + "…"
	}
	return text
}

// Count formats a number with a noun whose plural ends in s: "1 host", "2 hosts".
func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Minute formats a time to the minute, in UTC.
func Minute(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }
