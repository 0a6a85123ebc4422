package simtest

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// repairsOthers stops a unit on kube-node-1. apply has to start it, and to leave out a host for a reason.
func repairsOthers(t *testing.T, f *fleettest.Fleet, why string) {
	t.Helper()
	m := f.Host("kube-node-1").Machine
	m.Edit(func(s *hosttest.State) { s.Units["kube-proxy.service"] = hosttest.Unit{Enabled: true} })
	says(t, said(t, f, 69, "apply", "--auto-approve"), "done: 2 changes", "\nleft out: "+why)
	if !m.State().Units["kube-proxy.service"].Active {
		t.Error("kube-node-1 is not repaired")
	}
	says(t, said(t, f, 0, "check"), "left out: "+why)
}

// staysAsItIs returns a check that a machine, the API's objects, etcd's members and the BIG-IP are as they are now.
func staysAsItIs(t *testing.T, f *fleettest.Fleet, h *fleettest.Host) func() {
	state := func() []string { return slices.Concat(h.Holds(), f.Objects(), f.EtcdMembers(), f.BigIPs[0].Config()) }
	before := state()
	return func() {
		t.Helper()
		if d := cmp.Diff(before, state()); d != "" {
			t.Errorf("-before +after:\n%s", d)
		}
	}
}

func peered(t *testing.T, masters, nodes int) *fleettest.Fleet {
	f := settled(t, fleettest.Config{Masters: masters, Nodes: nodes})
	f.AddBigIP("f5-a", "10.64.8.1")
	said(t, f, 0, "apply", "--auto-approve")
	return f
}

func TestFullMasterIsLeftOut(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 3, Nodes: 1})
	full := f.Host("kube-master-1")
	full.Full.Store(true)
	f.StopEtcd(full.Name)
	f.StopKubelet(full.Name)
	full.Machine.Inject(hosttest.Fault{Do: hosttest.Fail, Match: "take"})
	repairsOthers(t, f, "kube-master-1: 0 KiB is free")
	says(t, said(t, f, 69, "certs", "rotate", "encryption", "--auto-approve"), "make room")
}

// The etcd of a full master may answer between two crashes.
func TestNoQuorumRestsOnAFullMaster(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 3, Nodes: 1})
	f.Host("kube-master-3").Full.Store(true)
	says(t, said(t, f, 69, "node", "remove", "kube-master-2", "--auto-approve"), "cannot be removed", "kube-master-3: 0 KiB is free")
	f.Host("kube-master-2").Machine.Edit(func(s *hosttest.State) {
		const path = "/etc/systemd/system/etcd.service"
		file := s.Files[path]
		file.Content += "# edited\n"
		s.Files[path] = file
	})
	out, _ := f.Command(drover, "apply", "--auto-approve").CombinedOutput()
	says(t, string(out), "its etcd is not counted on")
}

func TestCopyUnderANewName(t *testing.T) {
	t.Parallel()
	f := peered(t, 1, 1)
	original := f.Host("kube-master-1")
	same := staysAsItIs(t, f, original)
	f.AddMasters(2)
	f.Add(1)
	copies := []string{"kube-master-2", "kube-master-3", "kube-node-2"}
	for _, name := range copies {
		f.Host(name).CopyDisk(original)
	}
	f.Host("kube-master-2").NewMachineID()
	node := f.Host("kube-node-2")
	const why = "kube-node-2: the machine at 10.64.1.2 is a copy of kube-master-1, which answers at 10.64.0.1"
	says(t, said(t, f, 2, "status"), "is a copy of kube-master-1", "`drover reset kube-node-2`")
	says(t, said(t, f, 69, "node", "add", node.Name, "--auto-approve"), why)
	repairsOthers(t, f, why)

	node.SecondAddress.Store(original.Address) // so it may be the original itself
	says(t, said(t, f, 1, "reset", node.Name, "--confirm=fleet"), "call it kube-master-1 again")
	node.SecondAddress.Store("")

	said(t, f, 0, append([]string{"reset", "--confirm=fleet"}, copies...)...)
	same()
	for _, name := range copies {
		if left := f.Host(name).Dump(); strings.Contains(left, "drover") {
			t.Errorf("on %s is left:\n%s", name, left)
		}
	}
	out := said(t, f, 2, "status")
	says(t, out, "kube-node-2: it cannot join with the machine-id of kube-master-1")
	if strings.Contains(out, "goes by way of") {
		t.Errorf("a route is expected of a host that has not joined:\n%s", out)
	}
}

func TestNameIsNotMovedToACopy(t *testing.T) {
	t.Parallel()
	const name = "kube-master-1"
	f := peered(t, 3, 1)
	f.Run(fleettest.Pod{Namespace: "web", Name: "web-0", Node: name, Set: "web"})
	original := f.Supplant(name, "10.64.9.9")
	f.Host(name).CopyDisk(original)
	defer staysAsItIs(t, f, original)()
	repairsOthers(t, f, name+": the machine at 10.64.9.9 is a copy of "+name)
	says(t, said(t, f, 69, "node", "remove", name, "--auto-approve"), "set its address back to "+original.Address)

	original.Server.Vanish(true)
	says(t, said(t, f, 69, "reset", name, "--confirm=fleet"), "may be a copy of "+name, "connects to "+original.Address)
	original.Server.Vanish(false)

	said(t, f, 0, "reset", name, "--confirm=fleet")
	says(t, said(t, f, 0, "reset", name, "--confirm=fleet", "--with-workloads"), "nothing to do")
}

func TestMovedNodeComesBack(t *testing.T) {
	t.Parallel()
	f := peered(t, 1, 1)
	former := f.Supplant("kube-node-1", "10.64.9.9")
	f.Host("kube-node-1").CopyDisk(former)
	says(t, said(t, f, 69, "apply", "--auto-approve"), "is a copy of kube-node-1", "nothing to do")
	f.PowerOffFormer(former)
	says(t, said(t, f, 0, "apply", "--auto-approve"), "the machine at 10.64.9.9 counts as moved")
	if config := strings.Join(f.BigIPs[0].Config(), "\n"); strings.Contains(config, former.Address) || !strings.Contains(config, "10.64.9.9") {
		t.Errorf("the BIG-IP has:\n%s", config)
	}
	said(t, f, 0, "check")
}
