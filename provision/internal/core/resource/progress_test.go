package resource

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// ownUnit runs scripts on this machine. The main process of each unit is the test.
type ownUnit struct{ host.Reader }

func (ownUnit) Probe(ctx context.Context, c host.Cmd) (host.Result, error) {
	c.Argv[2] = "systemctl() { echo $PPID; }\n" + c.Argv[2]
	out, err := exec.CommandContext(ctx, c.Argv[0], c.Argv[1:]...).Output()
	return host.Result{Stdout: out}, err
}

func TestOnlyNewBytesAreProgress(t *testing.T) {
	dir := t.TempDir()
	layer, err := os.Create(filepath.Join(dir, "layer"))
	if err != nil {
		t.Fatal(err)
	}
	download, pull := growing(ownUnit{}, "/no/such/path", dir), growingWhileOpen(ownUnit{}, "containerd", dir, dir)
	at := func(size int64, downloads, pulls bool) {
		t.Helper()
		if err := os.Truncate(layer.Name(), size); err != nil {
			t.Fatal(err)
		}
		if d, p := download(t.Context()), pull(t.Context()); d != downloads || p != pulls {
			t.Errorf("progress of the download: %t, of the pull: %t", d, p)
		}
	}
	at(100, true, true)
	at(100, false, false)
	at(10, false, false) // it begins anew
	at(90, false, false)
	at(200, true, true)
	layer.Close()
	at(300, true, false) // a container writes
}

func TestAGateWaitsForAPull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, start := hosttest.New(t, "n1"), time.Now()
		h.Handle("sh", func(*hosttest.State, hosttest.Call) host.Result {
			return host.Result{Stdout: fmt.Appendf(nil, "%d\t/images\n", min(time.Since(start), 5*time.Minute))}
		})
		g := Gate{Limit: time.Minute, Pullers: []string{"away", "n1"}, Check: func(context.Context, *cluster.Client) error { return errors.New("no") }}
		err := g.Apply(t.Context(), Env{Hosts: map[string]host.Writer{"n1": h}}, plan.Change{})
		if took := time.Since(start); err == nil || took != 6*time.Minute {
			t.Errorf("after %s: %v", took, err)
		}
	})
}
