package diag

import (
	"errors"
	"io"
	"testing"
)

func TestAnErrorWithAFixKeepsItsCause(t *testing.T) {
	cause := Problem{Code: "full", Summary: "100% full", Err: io.EOF}
	for want, err := range map[string]error{
		"error: 100% full\n  fix: free 10%s": WithFix(cause, "free 10%s"),
		"error: 100% full; fix: free 10%s":   FixInline.Wrap(cause, "free 10%s"),
		"error: 100% full":                   WithFix(cause, ""),
	} {
		if err.Error() != want {
			t.Errorf("got %q, want %q", err, want)
		}
		if p, ok := errors.AsType[Problem](err); !ok || p.Code != cause.Code || !errors.Is(err, io.EOF) {
			t.Errorf("%q has lost its cause", err)
		}
	}
	if err := WithFix(nil, "do it"); err != nil {
		t.Errorf("no error became %q", err)
	}
}

func TestCutUndoesJoin(t *testing.T) {
	for _, c := range []struct {
		mark               FixMark
		message, fix, text string
	}{
		{FixInline, "down", "start it; wait", "down; fix: start it; wait"},
		{FixBelow, "down", "start it", "down\n  fix: start it"},
		{FixBelow, "down", "", "down"},
		{FixInline, "a; fix: b", "c", "a; fix: b; fix: c"},
		{FixInline, "a\n  fix: b", "", "a\n  fix: b"},
		{FixBelow, "a; fix: b", "", "a; fix: b"},
	} {
		if got := c.mark.Join(c.message, c.fix); got != c.text {
			t.Errorf("joined to %q, want %q", got, c.text)
		}
		if message, fix, found := c.mark.Cut(c.text); message != c.message || fix != c.fix || found != (c.fix != "") {
			t.Errorf("%q is cut into %q, %q, %t", c.text, message, fix, found)
		}
	}
}

func TestHasFix(t *testing.T) {
	for text, want := range map[string]bool{
		"a; fix: b": true, "a\n  fix: b": true, "a\nfix: b": true, "fix: b": true,
		"": false, "a; prefix: b": false, "a\nprefix: b": false, "no fix: b": false,
	} {
		if HasFix(text) != want {
			t.Errorf("HasFix(%q) is not %t", text, want)
		}
	}
}
