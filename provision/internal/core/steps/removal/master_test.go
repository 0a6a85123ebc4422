package removal

import (
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/plan"
)

// needs returns the transitive dependencies of each change in a removal. others are items outside
// of the removal, with their dependencies.
func needs(t *testing.T, rs []resource.Resource, others ...plan.Item) map[plan.ID][]plan.ID {
	t.Helper()
	items, have := others, map[plan.ID]plan.State{}
	for _, r := range rs {
		items = append(items, r.Item())
	}
	for _, i := range items {
		have[i.ID] = plan.State{"x": "y"}
	}
	p, err := plan.Diff("c", items, have)
	if err != nil {
		t.Fatal(err)
	}
	all := map[plan.ID][]plan.ID{}
	for _, c := range p.Changes { // sorted by dependencies
		for _, need := range c.Needs {
			all[c.ID] = append(append(all[c.ID], need), all[need]...)
		}
	}
	return all
}

func master(name string, id uint64, reached bool) Node {
	n := Node{Machine: cluster.Machine{Name: name, Address: netip.MustParseAddr("10.90.0.12"), Master: true}, Reached: reached}
	if id != 0 {
		n.Etcd = &etcd.Member{ID: id, Name: name}
	}
	return n
}

// A master's etcd member is removed after a snapshot, after its API server has stopped, and before
// its disk is cleaned. The next master follows after the previous one is gone.
func TestMastersLeaveOneAfterTheOther(t *testing.T) {
	in := inputs(master("m2", 2, true), Node{Machine: cluster.Machine{Name: "n2", Address: netip.MustParseAddr("10.90.0.22")}, Reached: true}, master("m3", 3, true))
	const list, forgotten = plan.ID("n1/unit:drover-haproxy.service"), plan.ID("f5-a/bgp:neighbors")
	in.Lists = []plan.ID{list}
	s := Of(in, []plan.ID{forgotten})
	n := needs(t, s.Resources, plan.Item{ID: list, Needs: s.Emptied}, plan.Item{ID: forgotten, Needs: s.Drained})
	chain := func(ids ...plan.ID) {
		t.Helper()
		for i, id := range ids[1:] {
			if !slices.Contains(n[id], ids[i]) {
				t.Errorf("%s does not need %s, but %v", id, ids[i], n[id])
			}
		}
	}
	chain("cluster/etcd-snapshot:before m2", "cluster/cordon:m2", "cluster/drain:m2", list, "m2/control-plane:stopped", "cluster/etcd-lead:m2",
		"cluster/etcd-member:m2 0000000000000002", "m2/reset:drover", "cluster/node:m2", "cluster/etcd-snapshot:before m3", "m3/control-plane:stopped",
		"cluster/etcd-lead:m3", "cluster/etcd-member:m3 0000000000000003", "m3/reset:drover", "cluster/node:m3")
	chain("cluster/etcd-snapshot:before m2", "cluster/cordon:m3", "cluster/drain:m3", list)
	for _, id := range []plan.ID{"cluster/cordon:n2", "n2/reset:drover", "cluster/node:n2"} {
		for _, need := range n[id] {
			if strings.Contains(string(need), "etcd-member") || need == list {
				t.Errorf("a node's %s waits for %s", id, need)
			}
		}
	}
	// If the run stops after the first member was removed, its removal is completed before the next
	// one starts.
	s = Of(inputs(master("m2", 0, true), master("m3", 3, true)), nil)
	n = needs(t, s.Resources)
	chain("cluster/etcd-snapshot:before m3", "cluster/cordon:m2", "m2/reset:drover", "cluster/node:m2", "m3/control-plane:stopped", "cluster/etcd-member:m3 0000000000000003")
	if !slices.Equal(in.members(), []uint64{2, 3}) {
		t.Errorf("%v", in.members())
	}
}

// A dead master has no steps on its host. Without an etcd member there is no snapshot, so that a
// finished removal has nothing to do.
func TestMasterThatIsDeadOrGone(t *testing.T) {
	ids := func(n Node) (out []string) {
		for _, r := range Of(inputs(n), nil).Resources {
			if id := r.Item().ID; id.Host() == plan.ClusterHost || id.Host() == n.Name {
				out = append(out, string(id))
			}
		}
		return out
	}
	both := []string{"cluster/cordon:m2", "cluster/exclude:m2", "cluster/drain:m2"}
	end := []string{"cluster/node:m2", "cluster/blocks:m2"}
	dead := slices.Concat([]string{"cluster/etcd-snapshot:before m2"}, both, []string{"cluster/etcd-lead:m2", "cluster/etcd-member:m2 0000000000000002"}, end)
	if got := ids(master("m2", 2, false)); !slices.Equal(got, dead) {
		t.Errorf("dead: %q", got)
	}
	gone := slices.Concat(both, []string{"m2/control-plane:stopped", "m2/reset:drover"}, end)
	if got := ids(master("m2", 0, true)); !slices.Equal(got, gone) {
		t.Errorf("no member any more: %q", got)
	}
	learner := master("m2", 2, true)
	learner.Etcd.Learner = true
	if got := ids(learner); slices.Contains(got, "cluster/etcd-lead:m2") || !slices.Contains(got, "cluster/etcd-member:m2 0000000000000002") {
		t.Errorf("a learner: %q", got)
	}
}

// Only units that drover started are stopped. A unit whose state is unknown counts as running.
// "look" stops nothing.
func TestRetireScript(t *testing.T) {
	dir := t.TempDir()
	started, log := filepath.Join(dir, "started"), filepath.Join(dir, "log")
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(name, []byte(text), 0o755); err != nil { // it is executed
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(started, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, u := range []string{"up", "down", "queued", "mute"} {
		write(filepath.Join(started, u+".drover"), "")
	}
	write(filepath.Join(dir, "systemctl"), `#!/bin/sh
case "$*" in
"is-active up" | "is-active other") echo active ;;
"is-active down" | "is-active queued") echo inactive; exit 3 ;;
"show --property=Job queued") echo Job=70 ;;
"show "*) echo Job= ;;
"is-active mute") exit 1 ;;
*) echo "$*" >>`+log+` ;;
esac
`)
	run := func(verb string) host.Result {
		t.Helper()
		argv := controlPlaneCommand(verb, nil).Argv
		c := exec.Command(argv[0], append(slices.Clone(argv[1:4]), verb, started, "up", "down", "queued", "mute", "other")...)
		c.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
		out, err := c.CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return host.Result{Stdout: out}
	}
	if got, err := run("look").Section(marker, "running"); err != nil || got.Args != "up queued mute" {
		t.Errorf("look: %q, %v", got.Args, err)
	}
	if _, err := os.Stat(log); err == nil {
		t.Error("a look did something")
	}
	run("stop")
	if did, err := os.ReadFile(log); err != nil || string(did) != "stop up queued mute\n" {
		t.Errorf("%q, %v", did, err)
	}
}

// A kubelet whose state is unknown counts as running.
func TestLifeScript(t *testing.T) {
	dir := t.TempDir()
	for says, runs := range map[string]bool{"active": true, "": true, "inactive": false, "failed": false} {
		if err := os.WriteFile(filepath.Join(dir, "systemctl"), []byte("#!/bin/sh\necho "+says), 0o755); err != nil { // it is executed
			t.Fatal(err)
		}
		c := exec.Command("sh", "-c", string(livenessScript), "drover-life", "kubelet.service")
		c.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
		out, err := c.Output()
		if err != nil {
			t.Fatal(err)
		}
		running, err := host.Result{Stdout: out}.Section(marker, "running")
		if got := strings.HasPrefix(running.Body, "its kubelet\n"); err != nil || got != runs {
			t.Errorf("systemctl says %q: %q, %v", says, running.Body, err)
		}
	}
}
