package upgrade

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico/calicotest"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/plan"
)

// input returns the lab's cluster, healthy, in which each program has another version than in the inventory.
func input(t *testing.T) operation.Input {
	t.Helper()
	c, problems := inventory.Load("../../../examples/lab")
	if c == nil {
		t.Fatal(problems)
	}
	calico := calicotest.Manifest(t)
	bundle, err := trust.Generate(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	in := operation.Input{Cluster: c, Unreachable: map[string]error{}, Observed: &observed.State{
		Result: identity.Result{Phase: identity.Existing}, Probes: map[string]probe.Snapshot{},
	}}
	for _, h := range c.Hosts() {
		in.Observed.Probes[h.Name] = probe.Snapshot{Texts: map[string]string{membership.Path: "cluster=" + c.Name}, Files: map[string]probe.File{}}
		in.Observed.API.Nodes = append(in.Observed.API.Nodes, kube.NodeState{Name: h.Name})
	}
	for _, m := range c.KubeMasters {
		in.Observed.Etcd.Status.Members = append(in.Observed.Etcd.Status.Members, etcd.MemberStatus{Member: etcd.Member{Name: m.Name}, LeaderID: 1})
	}
	in.Desired = desired.Inputs{
		Cluster: c, Lock: artifact.Lock{Files: map[string]string{}}, Bundle: bundle, CalicoManifest: calico,
		Upgrade: true, Declared: c,
		Installed:   func(_, _ string) (string, string) { return "0.0.1", "" },
		Now:         time.Now,
		Unreachable: func(name string) bool { return in.Unreachable[name] != nil },
	}
	for _, r := range artifact.All(c) {
		in.Desired.Lock.Files[r.Path] = "sha256:" + strings.Repeat("0", 64)
	}
	return in
}

// changes returns what an upgrade changes, each with all changes that come before it.
func changes(t *testing.T, in operation.Input) (*operation.Proposal, map[plan.ID]map[plan.ID]bool) {
	t.Helper()
	p, err := planner{}.Plan(in)
	if err != nil {
		t.Fatal(err)
	}
	have := map[plan.ID]plan.State{}
	for i, item := range p.Wanted.Items {
		have[item.ID] = item.Want
		_, staged := p.Wanted.Resources[i].(resource.Release)
		_, program := p.Wanted.Resources[i].(resource.Artifact)
		if staged || program || strings.HasSuffix(string(item.ID), "/coredns") {
			have[item.ID] = plan.State{"version": "0.0.1"}
		}
	}
	diff, err := plan.Diff("c", p.Wanted.Items, have)
	if err != nil {
		t.Fatal(err)
	}
	before := map[plan.ID]map[plan.ID]bool{}
	for _, c := range diff.Changes {
		all := map[plan.ID]bool{}
		for _, need := range slices.Concat(c.Needs, c.Triggers, c.Reflects) {
			all[need] = true
			for further := range before[need] {
				all[further] = true
			}
		}
		before[c.ID] = all
	}
	for _, c := range diff.Changes {
		if c.Action == plan.NoOp {
			delete(before, c.ID)
		}
	}
	return p, before
}

// Each step of an upgrade comes after the whole one before.
func TestOrder(t *testing.T) {
	in := input(t)
	_, before := changes(t, in)
	masters, all := inventory.Names(in.Cluster.KubeMasters), inventory.Names(in.Cluster.Hosts())
	of := func(hosts []string, names ...string) (ids []plan.ID) {
		for _, host := range hosts {
			for _, name := range names {
				ids = append(ids, plan.ID(host+"/"+name))
			}
		}
		return ids
	}
	steps := [][]plan.ID{
		of(all, "release:containerd", "release:runc", "release:cni-plugins", "release:kubelet", "release:kube-proxy"),
		of(masters, "artifact:etcd", "unit:etcd.service"),
		of(masters, "artifact:kube-apiserver", "unit:kube-apiserver.service"),
		of(masters, "artifact:kube-controller-manager", "unit:kube-controller-manager.service", "artifact:kube-scheduler", "unit:kube-scheduler.service"),
	}
	for _, host := range slices.Concat(inventory.Names(in.Cluster.KubeNodes), masters) {
		steps = append(steps, of([]string{host}, "artifact:runc", "artifact:cni-plugins", "artifact:containerd", "unit:containerd.service"),
			of([]string{host}, "artifact:kubelet", "unit:kubelet.service"), of([]string{host}, "artifact:kube-proxy", "unit:kube-proxy.service"))
	}
	steps = append(steps, []plan.ID{"cluster/object:Deployment kube-system/coredns"})
	for n, step := range steps {
		for _, id := range step {
			if before[id] == nil {
				t.Fatalf("%s is not changed", id)
			}
			for _, earlier := range steps[max(0, n-1)] {
				if n > 0 && !before[id][earlier] {
					t.Errorf("%s does not wait for %s", id, earlier)
				}
			}
		}
	}
}

// Hosts on which an interrupted upgrade has to end come first, and nodes that are not Ready last.
func TestOrderOfHosts(t *testing.T) {
	in := input(t)
	in.Observed.Probes["kube-node-2"].Files["/opt/drover/kubelet/previous"] = probe.File{Link: "0.0.0"}
	for i, node := range in.Observed.API.Nodes {
		if node.Name != "kube-node-1" {
			in.Observed.API.Nodes[i].Trouble = map[string]string{"kube-node-2": "is not Ready: broken", "kube-master-2": "is not Ready: sick"}[node.Name]
		}
	}
	p, before := changes(t, in)
	const begun, sick, other = "kube-node-2/unit:kubelet.service", "kube-master-2/unit:kubelet.service", "kube-node-1/unit:kubelet.service"
	if !before[other][begun] || !before[sick][other] || before["cluster/object:Deployment kube-system/coredns"][sick] {
		t.Errorf("after the one that was begun: %v, the sick one last: %v", before[other][begun], before[sick][other])
	}
	if len(p.Warnings) != 1 || p.Warnings[0] != "kube-master-2 is not Ready: sick: it is upgraded last" {
		t.Errorf("%q", p.Warnings)
	}
}

// Nodes that are down already count against --max-unavailable.
func TestWavesCountNodesThatAreDown(t *testing.T) {
	in := input(t)
	in.Observed.API.Nodes[0].Trouble = "is not Ready: sick"
	p, err := planner{Operation: Operation{MaxUnavailable: intstr.FromInt(3)}}.Plan(in)
	if err != nil || !strings.Contains(strings.Join(p.Notes, "\n"), "of at most 2;") {
		t.Errorf("%q, %v", p.Notes, err)
	}
}

func TestWaves(t *testing.T) {
	for _, test := range []struct {
		hosts, most int
		want        []int
	}{{0, 0, nil}, {3, 0, []int{1, 1, 1}}, {14, 4, []int{1, 4, 4, 4, 1}}, {30, 100, []int{1, 29}}} {
		var got []int
		for _, wave := range waves(make([]string, test.hosts), test.most) {
			got = append(got, len(wave))
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%d hosts, at most %d at once: %v, not %v", test.hosts, test.most, got, test.want)
		}
	}
}

// Nothing is upgraded that could stop the cluster. What an interrupted upgrade has left is ended.
func TestRefused(t *testing.T) {
	silent := errors.New("no route to host")
	stop := func(in operation.Input) { in.Observed.Etcd.Status.Members[2].Err = silent }
	for name, test := range map[string]struct {
		change func(in operation.Input)
		want   string
	}{
		"healthy":              {func(operation.Input) {}, ""},
		"no cluster":           {func(in operation.Input) { in.Observed.Phase = identity.New }, "there is no cluster yet"},
		"a master is away":     {func(in operation.Input) { in.Unreachable["kube-master-2"] = silent }, "while the master kube-master-2 cannot be reached"},
		"a node is away":       {func(in operation.Input) { in.Unreachable["kube-node-2"] = silent }, ""},
		"a node is new":        {func(in operation.Input) { delete(in.Observed.Probes, "kube-node-2") }, "kube-node-2 is not part of the cluster yet"},
		"a member is silent":   {stop, "1 of 3 members answers"},
		"etcd cannot be asked": {func(in operation.Input) { in.Observed.Etcd.Disputed = silent }, "no route to host"},
		"a member is to go on": {func(in operation.Input) {
			stop(in)
			in.Observed.Probes["kube-master-3"].Files["/opt/drover/etcd/previous"] = probe.File{}
		}, ""},
	} {
		in := input(t)
		test.change(in)
		if _, err := (planner{}).Plan(in); err == nil && test.want != "" || err != nil && (test.want == "" || !strings.Contains(err.Error(), test.want)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// etcd refuses a snapshot of a learner.
func TestNoSnapshotOnALearner(t *testing.T) {
	in := input(t)
	members := in.Observed.Etcd.Status.Members
	members[0].Learner = true
	u := upgrading{in: in}
	if got, want := u.snapshot("etcd", true)[0].Item().ID, plan.NewID(members[1].Name, "snapshot", "etcd"); got != want {
		t.Errorf("the snapshot is %s, want %s", got, want)
	}
}
