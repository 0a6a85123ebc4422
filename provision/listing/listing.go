// Package listing formats long lists and sizes, so that all messages show them in the same way.
package listing

import (
	"fmt"
	"slices"
	"strings"
)

// Short is a list on one line: "a, b, c and 4 more" where most is 3.
func Short(items []string, most int) string {
	first := First(items, most)
	if len(first) == len(items) {
		return strings.Join(items, ", ")
	}
	return strings.Join(first[:most], ", ") + " " + first[most]
}

// First are the first items of a list, then "and 4 more". A single one that is over is named
// instead of counted: that takes no more room.
func First(items []string, most int) []string {
	more := len(items) - most
	if more <= 1 {
		return items
	}
	return append(slices.Clone(items[:most]), fmt.Sprintf("and %d more", more))
}
