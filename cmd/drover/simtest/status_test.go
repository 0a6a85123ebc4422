package simtest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// What an apply is refused for is one of the findings of status. It shows all else beside it.
func TestStatusShowsWhatItCanSee(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 3, Nodes: 1})
	well := f.Save()
	lock := filepath.Join(f.Dir, "artifacts.lock.json")
	locked, err := os.ReadFile(lock)
	if err != nil {
		t.Fatal(err)
	}
	rows := []string{"\nkube-master-1  master  Ready", "\nkube-node-1    node    "}
	for _, c := range []struct {
		name  string
		upset func()
		exit  int
		want  []string
		not   string
	}{
		{"a calico-node that crashes, and a unit that was never started", func() {
			f.Run(fleettest.Pod{Namespace: "kube-system", Name: "calico-node-x", Node: "kube-node-1", Crashes: true})
			f.Host("kube-master-1").Machine.Edit(func(s *hosttest.State) {
				u := s.Units["kube-scheduler.service"]
				u.Active, u.Enabled = false, false
				s.Units["kube-scheduler.service"] = u
				delete(s.Files, "/var/lib/drover/started/kube-scheduler.service.drover")
			})
		}, 2, append(rows, "not well\n  kube-node-1: calico-node is not Ready: container c CrashLoopBackOff, "+
			"last ended with exit code 1: Error\n    fix: remove the cause that `kubectl -n kube-system logs calico-node-x -c c` shows\n"+
			"  kube-master-1: its sessions with other hosts are not known", "  kube-master-1: not started yet: kube-scheduler.service\n    fix: `drover apply`"), "is inactive"},
		{"a master that lost its disk", func() { f.Replace("kube-master-2") }, 2, append(rows,
			"not well\n  kube-master-2 belongs to no cluster, but etcd has a member of that name\n",
			"use `drover node replace kube-master-2`", "\nkube-master-2  master  Ready  0 of ", "\netcd          2 of 3 members"), "drover apply"},
		{"a host of another cluster", func() {
			put(t, f.Host("kube-master-2"), "/var/lib/drover/cluster.drover")
		}, 2, append(rows, `kube-master-2 belongs to the cluster "", not to "fleet"`, "resources match"), "drover apply"},
		{"no quorum, and a master that lost its disk", func() {
			f.Replace("kube-master-2")
			f.StopEtcd("kube-master-3")
		}, 2, append(rows, "not well\n  etcd has lost its quorum", "fix: start etcd on kube-master-3",
			"kube-master-2 belongs to no cluster, but etcd has a member of that name"), "nothing is begun"},
		{"no keys", func() {
			for _, h := range f.Hosts {
				h.Machine.Edit(func(s *hosttest.State) { delete(s.Files, "/etc/kubernetes/pki/ca.key") })
			}
		}, 2, []string{"\nkube-node-1    node    not known  ", "no master that was reached holds all of its keys"}, "API: "},
		{"no lock file", func() {
			if err := os.Remove(lock); err != nil {
				t.Fatal(err)
			}
		}, 2, append(rows, "inventory: what differs from it is not known: ", "drover artifacts lock"), "is absent"},
		{"no master", func() {
			for _, name := range []string{"kube-master-1", "kube-master-2", "kube-master-3"} {
				f.PowerOff(name)
			}
		}, 69, []string{"\nkube-master-1  master  not known  UNREACHABLE", "\nkube-node-1    node    not known  ",
			"not well\n  no master is left", "`drover etcd recover --from FILE --identity KEY`",
			"the cluster \"fleet\" exists according to kube-node-1, but its masters cannot be asked"}, "API: "},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.upset()
			for _, h := range f.Hosts {
				h.Machine.HandleScript("# drover bird", func(*hosttest.State, hosttest.Call) host.Result { return host.Result{Exit: 1} })
			}
			out := said(t, f, c.exit, "status")
			says(t, out, c.want...)
			saysNot(t, out, c.not)
		})
		f.Restore(well)
		if err := os.WriteFile(lock, locked, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// What apply cannot mend is a problem for status, before its effects, and no difference for check.
func TestStatusOfMachines(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1, Host: func(name string, c *hosttest.Config) { c.NoForwarding = name == "kube-node-1" }})
	master, node := f.Host("kube-master-1"), f.Host("kube-node-1")
	out := said(t, f, 0, "status")
	says(t, out, "not asked\n  kube-node-1: drover-haproxy.service, kubelet.service, kube-proxy.service: sshd forbids")
	saysNot(t, out, "all is well")

	containerd := func(exit int) {
		node.Machine.HandleScript("# drover containerd", func(*hosttest.State, hosttest.Call) host.Result { return host.Result{Exit: exit} })
	}
	rewrite(t, f, "ssh {\n", noSwap+"ssh {\n")
	apply(t, f)
	containerd(124)
	node.Swap.Store(1024)
	says(t, said(t, f, 2, "status"), "not well\n  kube-node-1: 1.0 MiB of swap", "and so: kube-node-1: containerd.service is active, but does not answer")
	said(t, f, 0, "check")
	rewrite(t, f, "ssh {\n", "preflight {\n  waive \"swap-on\" {\n    reason = \"known\"\n  }\n}\nssh {\n")
	says(t, said(t, f, 2, "status"), "not well\n  kube-node-1: containerd.service is active, but does not answer", "`sudo systemctl restart containerd.service`")

	containerd(127)
	master.Full.Store(true)
	said(t, f, 0, "check")
	f.StopEtcd(master.Name)
	says(t, said(t, f, 2, "status"), "not well\n  kube-master-1: a disk is full", "whether containerd.service answers is not known")
}
