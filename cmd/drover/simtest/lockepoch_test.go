package simtest

import (
	"fmt"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// ahead gives a host an epoch that no master knows, as if the masters were reverted.
func ahead(t *testing.T, h *fleettest.Host, epoch uint64) {
	h.Machine.Edit(func(s *hosttest.State) {
		if err := s.Put(fmt.Sprint("/var/lib/drover/epoch/", epoch), "", 0o600, "root:root"); err != nil {
			t.Error(err)
		}
	})
}

func epochOf(h *fleettest.Host) (epoch uint64) {
	h.Machine.Edit(func(s *hosttest.State) { epoch = s.Epoch() })
	return epoch
}

// drifts gives apply something to do on a host.
func drifts(h *fleettest.Host) {
	h.Machine.Edit(func(s *hosttest.State) { delete(s.Files, "/etc/sysctl.d/99-zz-drover.conf") })
}

func TestALockStartsAboveAllHosts(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 2})
	master, node, unlisted := f.Host("kube-master-1"), f.Host("kube-node-1"), f.Host("kube-node-2")
	above := func(h *fleettest.Host, args ...string) {
		t.Helper()
		epoch := epochOf(master) + 35
		ahead(t, h, epoch)
		saysNot(t, said(t, f, 0, args...), "another drover run")
		if got := epochOf(master); got != epoch+1 {
			t.Errorf("%v had the epoch %d, and %s had %d", args, got, h.Name, epoch)
		}
	}
	drifts(node)
	saved := filepath.Join(t.TempDir(), "plan.json")
	said(t, f, 2, "plan", "--out", saved)
	above(node, "apply", saved)
	above(master, "etcd", "snapshot")
	notGivenBack(t, f, master.Name)
	above(node, "lock", "break", "--auto-approve")
	f.DropKnown(unlisted.Name)
	above(unlisted, "node", "remove", unlisted.Name, "--auto-approve")
	f.Add(1)
	copied := f.Hosts[len(f.Hosts)-1]
	copied.CopyDisk(node)
	above(copied, "reset", copied.Name, "--confirm=fleet")
	above(node, "reset", node.Name, "--confirm=fleet", "--with-workloads")
}

// A run finds a higher epoch when it plans again under the lock. It goes above that only if it still has the lock.
func TestAHigherEpochUnderTheLock(t *testing.T) {
	t.Parallel()
	for _, broken := range []bool{false, true} {
		f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
		master, node := f.Host("kube-master-1"), f.Host("kube-node-1")
		drifts(node)
		var taken atomic.Bool
		heldBeforeTaken(f, func() { ahead(t, node, 35); taken.Store(true) })
		node.Machine.Precede("# drover probe", func(*hosttest.State, hosttest.Call) {
			if broken && taken.Swap(false) {
				heldMeanwhile(master)
			}
		})
		code, words, want := 0, "done: ", uint64(36)
		if broken {
			code, words, want = 75, "the fleet's lock was lost", 35
		}
		says(t, said(t, f, code, "apply", "--auto-approve"), words)
		if got := epochOf(node); got != want {
			t.Errorf("broken: %t: the node has the epoch %d, not %d", broken, got, want)
		}
	}
}
