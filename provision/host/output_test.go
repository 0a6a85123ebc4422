package host

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const (
	mark    = "@@drover-test@@ "
	printed = `a banner, @@drover-test@@ end
@@drover-test@@ os
ID=debian

@@drover-tests@@ end
@@drover-test@@ claim 7 60
 @@drover-test@@ end
end
@@drover-test@@ claim 8 0
@@drover-test@@ end granted to it
`
)

func TestOutput(t *testing.T) {
	want := Output{
		Before: "a banner, @@drover-test@@ end\n",
		Sections: []Section{
			{"os", "", "ID=debian\n\n@@drover-tests@@ end\n"},
			{"claim", "7 60", " @@drover-test@@ end\nend\n"},
			{"claim", "8 0", ""},
		},
		End: "granted to it",
	}
	for _, more := range []string{"", "Terminated", mark + "os\n"} { // a program in the background may end later
		got, err := Result{Stdout: []byte(printed + more)}.Output(mark)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("error %v, and the output differs:\n%s", err, diff)
		}
	}
}

// Wherever an output is cut off, it is an error, and not an output with less in it.
func TestOutputCut(t *testing.T) {
	for n := range len(printed) {
		if got, err := ParseOutput(mark, printed[:n]); !errors.Is(err, ErrTruncated) || len(got.Sections) > 0 {
			t.Errorf("after %d bytes: %v, error %v", n, got, err)
		}
	}
}

func TestOutputExit(t *testing.T) {
	_, err := Result{Stdout: []byte(printed), Stderr: []byte("cat: Input/output error\n"), Exit: 74}.Output(mark)
	if err == nil || err.Error() != "exit code 74: cat: Input/output error" {
		t.Error(err)
	}
}

// A section without lines is there, and one that was not printed is an error with its name.
func TestOutputMissing(t *testing.T) {
	text := mark + "units\n" + mark + "end\n"
	out, err := ParseOutput(mark, text, "units")
	if err != nil {
		t.Fatal(err)
	}
	if s, err := out.Section("units"); err != nil || s.Body != "" {
		t.Errorf("units: %q, error %v", s.Body, err)
	}
	_, section := Result{Stdout: []byte(text)}.Section(mark, "files")
	_, required := ParseOutput(mark, text, "units", "files", "links")
	for _, err := range []error{section, required} {
		if err == nil || err.Error() != `its output lacks the section "files"` {
			t.Errorf("the missing section is not named: %v", err)
		}
	}
}
