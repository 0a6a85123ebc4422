package fleettest

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// probed is a simulated host that is only looked at.
type probed struct{ answer string }

func (*probed) Name() string { return "n" }

func (p *probed) Probe(_ context.Context, c host.Cmd) (host.Result, error) {
	script, err := io.ReadAll(c.Stdin)
	if err != nil {
		return host.Result{}, err
	}
	text := (&Host{Name: "n"}).probeOutput(&hosttest.State{}, hosttest.ReadHeader(string(script)))
	p.answer = string(text)
	return host.Result{Stdout: text}, nil
}

// A simulated host answers each section of a look once, whatever else is asked with it.
func TestALookIsAnsweredOnce(t *testing.T) {
	scope := probe.Scope{Paths: []string{"/etc/x"}, Units: []string{"a.service"}, Commands: []string{"sh"}}
	for name, before := range map[string]host.Code{"alone": "", "with a question before": host.Header("trust", [2]string{"files", "asked-before"})} {
		var p probed
		snap, printed, err := probe.ProbeAfter(t.Context(), &p, scope, before)
		if err != nil || snap.Hostname != "n" || !snap.Commands["sh"] {
			t.Errorf("%s: %v, %+v", name, err, snap)
		}
		for _, mark := range []string{"values", "files", "units", "commands", "end"} {
			if n := strings.Count(p.answer, "@@drover@@ "+mark+"\n"); n != 1 {
				t.Errorf("%s: %q is told %d times in:\n%s", name, mark, n, p.answer)
			}
		}
		if strings.Contains(string(printed), "asked-before") != (before != "") {
			t.Errorf("%s: before it was printed %q", name, printed)
		}
	}
}
