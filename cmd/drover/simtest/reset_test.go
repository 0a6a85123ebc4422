package simtest

import (
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// units is how many units of drover's are on a host.
func units(f *fleettest.Fleet, name string) int { return len(f.Host(name).Machine.State().Units) }

// While a node could not be reset, the masters stay: there is an API to ask about it.
func TestMastersStayWhileANodeIsNotReset(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 2})
	first := true
	f.Host("kube-master-1").Machine.Precede("drover-lock", func(_ *hosttest.State, c hosttest.Call) {
		if first && c.Argv[1] == "take" {
			first = false
			f.Host("kube-node-1").Machine.Inject(hosttest.Fault{Do: hosttest.Fail})
		}
	})
	says(t, said(t, f, 1, "reset", "--confirm=fleet"), "kube-node-1/reset:drover  FAILED", "run it again: it goes on from here")
	if units(f, "kube-node-2") > 0 || units(f, "kube-node-1") == 0 || units(f, "kube-master-1") == 0 {
		t.Error("the other node is not reset, or the master is")
	}
	said(t, f, 0, "reset", "--confirm=fleet")
	says(t, said(t, f, 0, "reset", "--confirm=fleet"), "nothing to do.")
	if units(f, "kube-node-1")+units(f, "kube-master-1") > 0 {
		t.Error("it does not go on")
	}
}

// Where most masters are gone for good, the others are reset without the lock.
func TestResetWithoutTheLock(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 3, Nodes: 1})
	f.PowerOff("kube-master-1")
	f.PowerOff("kube-master-2")
	says(t, said(t, f, 69, "reset", "--confirm=fleet"), "masters answered, and a majority is needed", "use --without-lock")
	if units(f, "kube-node-1") == 0 {
		t.Error("it began without the lock")
	}
	says(t, said(t, f, 69, "reset", "--confirm=fleet", "--without-lock"), "kube-master-1 is left as it is: ", "done: 2 changes")
	if left := f.Host("kube-master-3").Dump(); units(f, "kube-node-1") > 0 || strings.Contains(left, "/var/lib/drover") {
		t.Errorf("on kube-master-3 is left:\n%s", left)
	}
}

// --confirm is a yes to what was shown, and not to what another run has made of it.
func TestResetOfWhatWasNotShown(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	heldBeforeTaken(f, func() {
		f.Host("kube-node-1").Machine.Edit(func(s *hosttest.State) { delete(s.Units, "kube-proxy.service") })
	})
	says(t, said(t, f, 1, "reset", "--confirm=fleet"), "nothing was removed: another drover changed what there is to remove in the meantime")
	if units(f, "kube-node-1") == 0 {
		t.Error("it was removed")
	}
}
