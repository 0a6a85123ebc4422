// Package listing formats long lists and sizes, so that all messages show them in the same way.
package listing

import (
	"fmt"
	"slices"
	"strings"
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
	more := len(items) - most
	if more <= 1 {
		return items
	}
	return append(slices.Clone(items[:most]), fmt.Sprintf("and %d more", more))
}
