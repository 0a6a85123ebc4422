package engine

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// quick is this machine, which writes files and probes itself with one command.
type quick struct {
	*hosttest.Host
	cut bool // its output is truncated
}

func (q quick) WriteFilesThen(ctx context.Context, files []host.File, look host.Code) ([]byte, error) {
	for _, f := range files {
		if err := os.WriteFile(f.Path, f.Content, f.Mode); err != nil {
			return nil, err
		}
	}
	out, err := exec.CommandContext(ctx, "sh", "-c", string(look)).Output()
	if q.cut {
		out = out[:len(out)/2]
	}
	return out, err
}

// The command that writes files also probes the result. If its output is truncated, the host is
// probed again.
func TestOneCommandWritesAndLooks(t *testing.T) {
	for _, cut := range []bool{false, true} {
		h := quick{hosttest.New(t, "a"), cut}
		asked := 0
		r := &run{work: t.Context(), Engine: Engine{
			Env:         resource.Env{Hosts: map[string]host.Writer{"a": h}},
			ProbeScript: func(_ string, scope probe.Scope) host.Code { return scope.Script() },
			Look: func(context.Context, string, probe.Scope) (probe.Snapshot, error) {
				asked++
				return probe.Snapshot{}, nil
			},
		}}
		all := due(t, resource.File{Host: "a", Path: filepath.Join(t.TempDir(), "f"), Content: []byte("x"), Mode: 0o644, Owner: owner(t)})
		r.writeAll(all)
		err := <-all[0].done
		if cut && asked != 1 || !cut && (asked != 0 || err != nil) {
			t.Errorf("cut: %t, asked again: %d times, %v", cut, asked, err)
		}
	}
}

// owner returns the user that runs the test.
func owner(t *testing.T) string {
	t.Helper()
	out, err := exec.Command("sh", "-c", "printf %s:%s $(id -un) $(id -gn)").Output()
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}
