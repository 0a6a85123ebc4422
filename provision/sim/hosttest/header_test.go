package hosttest

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/provision/host"
)

// A simulated host reads the same values as a real shell.
func TestHeaderIsReadAsByAShell(t *testing.T) {
	inner := host.Header("inner", [2]string{"word", "it's"}) + "echo 'inner'\n"
	for _, value := range []string{"", "plain", "a b", "it's", "''", "a\n\nb=c\n", `\'$(exit 1)"`, string(inner)} {
		script := host.Whole(host.Header("a test", [2]string{"value", value}, [2]string{"last", "z"}) + "code=1\nprintf %s \"$value\"\n")
		if d := cmp.Diff(Header{"a test", map[string]string{"value": value, "last": "z"}, true}, ReadHeader(string(script))); d != "" {
			t.Errorf("-want +got:\n%s", d)
		}
		if res, err := (Local{}).Probe(t.Context(), host.Script{Text: script}.Cmd()); err != nil || string(res.Stdout) != value {
			t.Errorf("sh reads %q as %q: %v", value, res.Stdout, err)
		}
	}
}

// A script that is wrapped runs only if all of it arrives, in a real shell as on a simulated host.
func TestWholeScriptOrNothing(t *testing.T) {
	h := New(t, "m1")
	for _, name := range []string{"first", "next"} {
		h.HandleScript("# drover "+name, func(_ *State, c Call) host.Result { return out(c.Header().Vars["say"] + "\n") })
	}
	saying := func(name, say string) host.Code { return host.Header(name, [2]string{"say", say}) + "echo \"$say\"\n" }
	first := host.Whole(saying("first", "one"))
	for script, want := range map[host.Code]string{
		first: "one\n", first[:len(first)-len("}\ndrover\n")]: "", first + host.Then(saying("next", "it's two")): "one\nit's two\n",
	} {
		for _, on := range []host.Reader{h, Local{}} {
			res, err := on.Probe(t.Context(), host.Script{Text: script}.Cmd())
			if err != nil || string(res.Stdout) != want || (res.Exit == 0) != (want != "") {
				t.Errorf("%s: %q, exit code %d, %v; want %q of\n%s", on.Name(), res.Stdout, res.Exit, err, want, script)
			}
		}
	}
}
