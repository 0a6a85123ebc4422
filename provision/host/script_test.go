package host_test

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

const mark = "@@drover-test@@ "

func TestQuerySection(t *testing.T) {
	h := hosttest.Local{Banner: "a line without its end"}
	header := host.Header("test", [2]string{"mark", mark}, [2]string{"word", "it's $HOME"})
	query := func(text host.Code) (host.Section, error) {
		return host.QuerySection(t.Context(), h, "testing", host.Script{Text: header + text}.Cmd(), mark, "b")
	}
	got, err := query(`echo; echo "${mark}a"; echo a; echo "${mark}b $LC_ALL"; echo "$word"; echo "${mark}end"`)
	if want := (host.Section{Name: "b", Args: "C", Body: "it's $HOME\n"}); err != nil || got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	if _, err := query("echo broken >&2; exit 3"); err == nil || err.Error() != "here: testing: exit code 3: broken" {
		t.Errorf("a script that fails: %v", err)
	}
	if _, err := query(`echo; echo "${mark}b"`); !errors.Is(err, host.ErrTruncated) {
		t.Errorf("a script that ends early: %v", err)
	}
}

// A nested script has the result that it has as a command of its own, and leaves the other script alone.
func TestNested(t *testing.T) {
	for text, want := range map[string]host.Result{
		"echo one; printf two":                      {Stdout: []byte("one\ntwo"), Stderr: []byte{}},
		"word=other; echo out; echo no >&2; exit 7": {Stdout: []byte("out\n"), Stderr: []byte("no"), Exit: 7},
		"cat; cat <<EOF\n$word\nEOF":                {Stdout: []byte("kept\n"), Stderr: []byte{}},
	} {
		script := host.Header("test", [][2]string{{"mark", mark}, {"word", "kept"}, {"nested", text}}...) + host.RunNested() +
			`echo "${mark}nested"; run_nested; echo "${mark}after $word"; echo "${mark}end"`
		out, err := host.Query(t.Context(), hosttest.Local{}, "testing", host.Script{Text: script}.Cmd(), func(r host.Result) (host.Output, error) {
			return r.Output(mark, "nested", "after")
		})
		if err != nil || out.Sections[1].Args != "kept" {
			t.Fatalf("%q: %+v, %v", text, out, err)
		}
		printed := out.Sections[0].Body
		got, err := host.ParseNested(printed)
		if d := cmp.Diff(want, got); err != nil || d != "" {
			t.Errorf("%q: %v, -want +got:\n%s", text, err, d)
		}
		if _, err := host.ParseNested(printed[:len(printed)/2]); err == nil {
			t.Errorf("%q: half of the output was accepted", text)
		}
	}
}
