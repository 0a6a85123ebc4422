package listing

import (
	"slices"
	"strings"
	"testing"
)

func TestShort(t *testing.T) {
	for items, want := range map[string]string{
		"":              "",
		"a":             "a",
		"a b c":         "a, b, c",
		"a b c d":       "a, b, c, d",
		"a b c d e":     "a, b, c and 2 more",
		"a b c d e f g": "a, b, c and 4 more",
	} {
		if got := Short(strings.Fields(items), 3); got != want {
			t.Errorf("%q: %q, want %q", items, got, want)
		}
	}
}

func TestFirst(t *testing.T) {
	items := []string{"a", "b", "c", "d"}
	if got := First(items, 2); !slices.Equal(got, []string{"a", "b", "and 2 more"}) {
		t.Errorf("%q", got)
	}
	if got := First(items, 3); !slices.Equal(got, items) {
		t.Errorf("with one over: %q", got)
	}
	if !slices.Equal(items, []string{"a", "b", "c", "d"}) {
		t.Errorf("the list itself has changed: %q", items)
	}
}

func TestFirstFuncFormatsOnlyWhatIsShown(t *testing.T) {
	calls := 0
	got := FirstFunc([]int{1, 2, 3}, 2, func(n int) string { calls++; return Count(n, "pod") })
	if !slices.Equal(got, []string{"1 pod", "2 pods", "and 1 more"}) || calls != 2 {
		t.Errorf("%q, with %d calls", got, calls)
	}
}

func TestCut(t *testing.T) {
	for text, want := range map[string]string{"": "", "äöü": "äöü", "äöüß": "äöü…"} {
		if got := Cut(text, 3); got != want {
			t.Errorf("Cut(%q, 3) = %q, want %q", text, got, want)
		}
	}
}
