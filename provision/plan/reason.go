package plan

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// This file words the reason that a plan shows for a change: how a resource's current state differs from the wanted
// one.

// differences lists the values that differ between two states, as "mode: 0600 → 0644".
func differences(want, have State) string {
	var parts []string
	for _, key := range differingKeys(have, want) {
		parts = append(parts, difference(key, have, want))
	}
	return Printable(strings.ReplaceAll(strings.Join(parts, "; "), "\n", " ")) // a value may be an error of several lines
}

// difference describes how the value of one key differs. Digests are omitted, because they mean nothing to a
// reader. A wanted value that only means "no problem", such as "intact", is omitted too: the current value
// then describes the problem.
func difference(key string, have, want State) string {
	switch h, w := have[key], want[key]; {
	case h == "": // no current value: use the general form below
	case isDigest(h) && isDigest(w) && strings.HasSuffix(key, "s"): // a plural key, such as "inputs"
		return key + " differ"
	case isDigest(h) && isDigest(w):
		return key + " differs"
	case w == "yes" && h != "no": // an unmet condition, whose current value is the reason
		return h
	case key == "active": // a systemd unit's state, which is clear without the key
		return transition(key, have, want)
	case w == "as wanted", w == "intact", w == "there":
		return key + ": " + h
	}
	return key + ": " + transition(key, have, want)
}

// differingKeys returns the sorted keys that have different values, or that only one state has.
func differingKeys(a, b State) []string {
	all := State{}
	maps.Copy(all, a)
	maps.Copy(all, b)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(key string) bool {
		x, inA := a[key]
		y, inB := b[key]
		return inA == inB && x == y
	})
}

func transition(key string, from, to State) string {
	return from.display(key) + " → " + to.display(key)
}

// display returns a value for a message. Digests are abbreviated.
func (s State) display(key string) string {
	const digestLength = len("sha256:") + 12
	value, ok := s[key]
	switch {
	case !ok:
		return "(none)"
	case value == "":
		return `""`
	case isDigest(value):
		return value[:min(len(value), digestLength)]
	}
	return value
}

func isDigest(s string) bool { return strings.HasPrefix(s, "sha256:") }

// Printable escapes control characters and line breaks, so that text from a host can neither control
// a terminal nor pass for another line of a plan.
func Printable(text string) string {
	var b strings.Builder
	for _, r := range text {
		if unicode.IsPrint(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return b.String()
}
