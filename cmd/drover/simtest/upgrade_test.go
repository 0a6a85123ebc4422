package simtest

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// newer has the inventory set newer versions of all that is upgraded, and locks them.
func newer(t *testing.T, f *fleettest.Fleet) {
	t.Helper()
	f.Settings = `etcd { version = "3.6.99" }
containerd { version = "2.3.99" }
runc { version = "1.5.99" }
cni { version = "1.9.99" }
`
	f.Add(0)
	kubernetes(t, f, "1.37.3")
}

// kubernetes has the inventory set a version of Kubernetes, and locks it.
func kubernetes(t *testing.T, f *fleettest.Fleet, version string) {
	t.Helper()
	f.Add(0)
	rewrite(t, f, "  pod_cidr ", fmt.Sprintf("  kubernetes = %q\n  pod_cidr ", version))
	told(t, f, 0, "artifacts", "lock")
}

// links returns the versions that a host uses, by program.
func links(h *fleettest.Host) map[string]string {
	all := map[string]string{}
	for name, file := range h.Machine.State().Files {
		if program, ok := strings.CutPrefix(name, "/opt/drover/"); ok && file.Kind == hosttest.Symlink {
			all[program] = file.Target
		}
	}
	return all
}

// startedProgram returns the program of the unit that a start script starts.
func startedProgram(c hosttest.Call) string {
	return strings.TrimSuffix(c.Header().Vars["unit"], ".service")
}

// restarts notes which units are started, in order.
func restarts(f *fleettest.Fleet) func() []string {
	var mu sync.Mutex
	var all []string
	for _, h := range f.Hosts {
		h.Machine.Precede("# drover start", func(_ *hosttest.State, c hosttest.Call) {
			mu.Lock()
			defer mu.Unlock()
			all = append(all, h.Name+" "+startedProgram(c))
		})
	}
	return func() []string { return all }
}

// An upgrade restarts each program once, in an order in which the cluster serves. Until then other commands leave
// the versions alone and tell that it waits.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 3, Nodes: 2})
	said(t, f, 0, "upgrade", "--auto-approve")
	newer(t, f)
	const waits = "an upgrade waits: kubernetes 1.37.2 -> 1.37.3, etcd "
	if out := told(t, f, 0, "check"); !strings.HasPrefix(out, waits) || strings.Count(out, "\n") != 1 {
		t.Errorf("before it, check says:\n%s", out)
	}
	says(t, said(t, f, 0, "apply", "--auto-approve"), "an upgrade waits: ", "nothing to do")
	says(t, said(t, f, 2, "plan", "--upgrade"), "+ release:containerd, runc, cni-plugins, kubelet, kube-proxy", "~ ready:wave-1: after ")

	order := restarts(f)
	said(t, f, 0, "upgrade", "--auto-approve")
	var want []string
	for _, unit := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		for n := range 3 {
			want = append(want, fmt.Sprintf("kube-master-%d %s", n+1, unit))
		}
	}
	got := order()
	slices.Sort(got[:3])
	slices.Sort(got[3:6])
	slices.SortFunc(got[6:12], func(a, b string) int {
		host, unit, _ := strings.Cut(a, " ")
		other, its, _ := strings.Cut(b, " ")
		return strings.Compare(unit+host, its+other)
	})
	for _, h := range slices.Concat(f.Hosts[3:], f.Hosts[:3]) { // workers first
		want = append(want, h.Name+" containerd", h.Name+" kubelet", h.Name+" kube-proxy")
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("another order:\n%s", d)
	}
	if out := told(t, f, 0, "check"); out != "" {
		t.Errorf("after it, check says:\n%s", out)
	}
	if has := links(f.Host("kube-node-2")); has["kubelet/current"] != "1.37.3" || has["runc/current"] != "1.5.99" || has["kubelet/previous"] != "" {
		t.Errorf("%v", has)
	}
	says(t, said(t, f, 0, "upgrade", "--auto-approve"), "nothing to do")
}

// A release that does not run gets to one host, which goes back to the one before.
func TestUpgradeToABrokenRelease(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 2})
	newer(t, f)
	f.BrokenRelease = "kubelet 1.37.3"
	nodes := []*fleettest.Host{f.Host("kube-node-2")}
	was := []map[string]string{links(nodes[0])}
	order := restarts(f)
	says(t, said(t, f, 1, "upgrade", "--auto-approve"), "it runs kubelet 1.37.2 again, as before")
	if got := order(); got[len(got)-1] != "kube-node-1 kubelet" {
		t.Errorf("after it others were begun: %q", got)
	}
	if has := links(f.Host("kube-node-1")); has["kubelet/current"] != "1.37.2" || has["kube-proxy/current"] != "1.37.2" {
		t.Errorf("the first host has %v", has)
	}
	for i, h := range nodes {
		if d := cmp.Diff(was[i], links(h)); d != "" {
			t.Errorf("%s was switched:\n%s", h.Name, d)
		}
	}
	// Halfway, each host stays on what it has.
	said(t, f, 0, "apply", "--auto-approve")
	if out := told(t, f, 0, "check"); !strings.HasPrefix(out, "an upgrade is paused: kubernetes 1.37.2 -> 1.37.3, ") || strings.Count(out, "\n") != 1 {
		t.Errorf("halfway, check says:\n%s", out)
	}
	kubernetes(t, f, "1.37.4")
	said(t, f, 0, "upgrade", "--auto-approve")
	inSync(t, f)
}

// runc and the CNI plugins have no unit. They go back together with a new containerd that does not run.
func TestUpgradeToABrokenContainerd(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	was := links(f.Host("kube-node-1"))
	newer(t, f)
	f.BrokenRelease = "containerd 2.3.99"
	says(t, said(t, f, 1, "upgrade", "--auto-approve"), fmt.Sprintf("it runs containerd %s, runc %s, cni-plugins %s again, as before",
		was["containerd/current"], was["runc/current"], was["cni-plugins/current"]))
	for _, h := range f.Hosts {
		has := links(h)
		for _, program := range []string{"containerd", "runc", "cni-plugins"} {
			if has[program+"/current"] != was[program+"/current"] || has[program+"/previous"] != "" {
				t.Errorf("%s on %s is not as before: %v", program, h.Name, has)
			}
		}
	}
	order := restarts(f)
	said(t, f, 0, "apply", "--auto-approve")
	if got := order(); len(got) > 0 {
		t.Errorf("an apply after it restarts %q", got)
	}
}

// Without a new containerd, new versions of runc and the CNI plugins restart nothing, and are final at once.
func TestUpgradeOfRuncAlone(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	f.Settings = "runc { version = \"1.5.99\" }\ncni { version = \"1.9.99\" }\n"
	kubernetes(t, f, "1.37.2")
	order := restarts(f)
	said(t, f, 0, "upgrade", "--auto-approve")
	if has := links(f.Host("kube-node-1")); len(order()) > 0 || has["runc/current"] != "1.5.99" || has["runc/previous"]+has["cni-plugins/previous"] != "" {
		t.Errorf("it restarted %q, and left %v", order(), has)
	}
	inSync(t, f)
}

// An upgrade may end after it has switched runc, and before it switches containerd. An apply finishes that, so that
// no later failure of containerd switches runc to a version of long ago.
func TestApplyAfterRuncWasSwitched(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	node := f.Host("kube-node-1")
	node.Machine.Edit(func(s *hosttest.State) {
		previous := s.Files["/opt/drover/runc/current"]
		previous.Target = "1.3.0"
		s.Files["/opt/drover/runc/previous"] = previous
	})
	order := restarts(f)
	says(t, said(t, f, 0, "apply", "--auto-approve"), "its upgrade is unfinished")
	if has := links(node); has["runc/previous"] != "" || !slices.Equal(order(), []string{"kube-node-1 containerd"}) {
		t.Errorf("it restarted %q, and left %v", order(), has)
	}
	inSync(t, f)
}

// When an upgrade was killed while a release that does not run was tried, an apply brings the host back as well.
func TestApplyAfterAKilledUpgrade(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	newer(t, f)
	f.BrokenRelease = "kubelet 1.37.3"
	c := f.Command(drover, "upgrade", "--auto-approve")
	running := make(chan *os.Process, 1)
	canary := f.Host("kube-node-1")
	canary.Machine.Precede("# drover start", func(_ *hosttest.State, call hosttest.Call) {
		if startedProgram(call) == "kubelet" && len(running) > 0 {
			_ = (<-running).Kill()
		}
	})
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	running <- c.Process
	_ = c.Wait() // it was killed
	if has := links(canary); has["kubelet/current"] != "1.37.3" || has["runc/previous"] != "" {
		t.Fatalf("it was killed when the host had %v", has)
	}
	says(t, said(t, f, 1, "apply", "--auto-approve"), "it runs kubelet 1.37.2 again, as before")
	said(t, f, 0, "apply", "--auto-approve")
	if out := told(t, f, 0, "check"); !strings.HasPrefix(out, "an upgrade is paused: ") {
		t.Errorf("check says:\n%s", out)
	}
}

// A node that is not Ready gets the new versions last, and keeps them when it is as well as before.
func TestUpgradeOfANodeThatIsNotReady(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 2})
	newer(t, f)
	f.ReportNotReady("kube-node-1")
	order := restarts(f)
	out := said(t, f, 1, "upgrade", "--auto-approve", "--deadline", "40s") // else it waits longer for the node
	says(t, out, "kube-node-1 is not Ready: ", "it is upgraded last")
	if got := order(); got[len(got)-1] != "kube-node-1 kube-proxy" {
		t.Errorf("the order is %q", got)
	}
	if has := links(f.Host("kube-node-1")); has["kubelet/current"] != "1.37.3" || has["kubelet/previous"] != "" {
		t.Errorf("it has %v", has)
	}
}

// Nothing is upgraded while a master is away. A node that is away is upgraded by the next run.
func TestUpgradeWithoutAHost(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 3, Nodes: 1})
	newer(t, f)
	saved := f.Save()
	f.PowerOff("kube-master-2")
	says(t, said(t, f, 69, "upgrade", "--auto-approve"), "nothing is upgraded while the master kube-master-2 cannot be reached")
	f.PowerOn("kube-master-2")
	f.Restore(saved)
	f.PowerOff("kube-node-1")
	says(t, said(t, f, 69, "upgrade", "--auto-approve"), "kube-node-1 is left out")
	f.PowerOn("kube-node-1")
	says(t, said(t, f, 0, "plan"), "an upgrade is paused: ")
	said(t, f, 0, "upgrade", "--auto-approve")
	inSync(t, f)
}
