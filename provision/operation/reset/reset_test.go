package reset

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/steps/reset"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/plan"
)

// world is the input of a plan, with what Observe has read.
type world struct {
	operation.Input
	planner
}

func (w world) plan(o Operation) (*operation.Proposal, error) {
	w.Operation = o
	return w.Plan(w.Input)
}

// observation is a cluster of three masters, two nodes and a BIG-IP, as it was observed.
func observation() world {
	c := &inventory.Cluster{Name: "c", PodCIDR: netip.MustParsePrefix("10.100.0.0/16"), ServiceCIDR: netip.MustParsePrefix("10.101.0.0/16")}
	state := &observed.State{
		Result: identity.Result{Phase: identity.Existing, CAHolder: "m1"},
		Probes: map[string]probe.Snapshot{},
	}
	found := map[string]made{}
	for i, name := range []string{"m1", "m2", "m3", "n1", "n2"} {
		h := inventory.Host{Name: name, Role: inventory.RoleNode}
		if i < 3 {
			h.Role = inventory.RoleMaster
			c.KubeMasters = append(c.KubeMasters, h)
			m := etcd.Member{ID: uint64(i + 1), Name: name}
			state.Etcd.Members = append(state.Etcd.Members, m)
			state.Etcd.Status.Members = append(state.Etcd.Status.Members, etcd.MemberStatus{Member: m, LeaderID: 1})
		} else {
			c.KubeNodes = append(c.KubeNodes, h)
		}
		found[name] = made{Traces: []reset.Trace{{Kind: "unit", Name: "u"}, {Kind: "lock", Name: "l"}}}
		state.Probes[name] = probe.Snapshot{MachineID: "of-" + name}
		state.API.Nodes = append(state.API.Nodes, kube.NodeState{Name: name, Machine: "of-" + name})
	}
	c.BigIPs = []inventory.BigIP{{Name: "f5-a", Manage: inventory.ManageSSH, ASNumber: 64512}, {Name: "f5-b", Manage: inventory.ManageManual}}
	state.Probes["f5-a"] = probe.Snapshot{Texts: map[string]string{probe.RunningConfig: "router bgp 64512\n neighbor c peer-group\n!\n"}}
	return world{operation.Input{Cluster: c, Observed: state, Unreachable: map[string]error{}}, planner{made: found}}
}

// changes are a proposal's steps in order, each with what it directly needs.
func changes(t *testing.T, p *operation.Proposal) (all []string) {
	t.Helper()
	have := map[plan.ID]plan.State{}
	for _, i := range p.Wanted.Items {
		have[i.ID] = p.Wanted.Known[i.ID]
	}
	sorted, err := plan.Diff("c", p.Wanted.Items, have)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range sorted.Changes {
		var needs []string
		for _, id := range c.Needs {
			needs = append(needs, string(id))
		}
		all = append(all, strings.TrimSuffix(string(c.ID)+" < "+strings.Join(needs, " "), " < "))
	}
	return all
}

func TestOrder(t *testing.T) {
	const nodes = "n1/reset:drover n2/reset:drover"
	one := func(name, id, before string) []string {
		snapshot, stopped, lead := "cluster/etcd-snapshot:before "+name, name+"/control-plane:stopped", "cluster/etcd-lead:"+name
		member := "cluster/etcd-member:" + name + " 000000000000000" + id
		return []string{
			strings.TrimSuffix(snapshot+" < "+before, " < "), stopped + " < " + snapshot, lead + " < " + snapshot + " " + stopped,
			member + " < " + strings.Join([]string{snapshot, stopped, lead}, " "),
			name + "/reset:drover < " + strings.Join([]string{snapshot, stopped, lead, member}, " "), "cluster/node:" + name + " < " + name + "/reset:drover",
		}
	}
	for name, test := range map[string]struct {
		hosts  []string
		change func(*world)
		want   []string
	}{
		"all: nodes, masters, BIG-IPs": {nil, nil, []string{
			"n1/reset:drover", "n2/reset:drover", "m1/reset:drover < " + nodes, "m2/reset:drover < " + nodes, "m3/reset:drover < " + nodes,
			"f5-a/bgp:neighbors < " + nodes + " m1/reset:drover m2/reset:drover m3/reset:drover",
		}},
		"all, and nothing answers": {nil, func(in *world) {
			in.Observed.Result, in.Observed.Err = identity.Result{}, errors.New("no master was reached")
			in.Observed.API, in.runningErr = observed.API{}, errors.New("no API")
			for _, name := range []string{"m1", "m2", "m3", "n2", "f5-a"} {
				in.Unreachable[name] = errors.New("off")
			}
		}, []string{"n1/reset:drover"}},
		"all, and only the BIG-IP answers": {nil, func(in *world) { // the cluster may serve
			for _, name := range []string{"m1", "m2", "m3", "n1", "n2"} {
				in.Unreachable[name] = errors.New("off")
			}
		}, nil},
		"a node":                 {[]string{"n1"}, nil, []string{"n1/reset:drover", "cluster/node:n1 < n1/reset:drover"}},
		"a node without the API": {[]string{"n1"}, func(in *world) { in.Observed.API.Err = errors.New("no API") }, []string{"n1/reset:drover"}},
		"a node that an earlier run has wiped": {[]string{"n1"}, func(in *world) { in.made["n1"] = made{} },
			[]string{"n1/reset:drover", "cluster/node:n1 < n1/reset:drover"}},
		"an empty machine in a node's place": {[]string{"n1"}, func(in *world) {
			in.made["n1"], in.Observed.Probes["n1"] = made{}, probe.Snapshot{MachineID: "another"}
		}, []string{"n1/reset:drover"}},
		"a master after a node": {[]string{"m2", "n1"}, nil, slices.Concat(
			[]string{"n1/reset:drover", "cluster/node:n1 < n1/reset:drover"}, one("m2", "2", "cluster/node:n1"))},
		"one master after the other": {[]string{"m2", "m3"}, func(in *world) {
			for id := uint64(4); id < 6; id++ {
				m := etcd.MemberStatus{Member: etcd.Member{ID: id}, LeaderID: 1}
				in.Observed.Etcd.Status.Members = append(in.Observed.Etcd.Status.Members, m)
			}
		}, slices.Concat(one("m2", "2", ""), one("m3", "3", "cluster/node:m2"))},
		"a master that is no member": {[]string{"m2"}, func(in *world) { in.Observed.Etcd.Members = nil },
			[]string{"m2/reset:drover", "cluster/node:m2 < m2/reset:drover"}},
		"another cluster's BIG-IP": {nil, func(in *world) {
			in.Observed.Probes["f5-a"].Texts[probe.RunningConfig] = "router bgp 64512\n neighbor c peer-group\n neighbor 192.0.2.9 peer-group c\n!\n"
			in.Cluster.KubeNodes, in.Cluster.KubeMasters = nil, in.Cluster.KubeMasters[:1]
		}, []string{"m1/reset:drover"}},
	} {
		t.Run(name, func(t *testing.T) {
			in := observation()
			if test.change != nil {
				test.change(&in)
			}
			p, err := in.plan(Operation{Hosts: test.hosts})
			if err != nil {
				t.Fatal(err)
			}
			if d := cmp.Diff(test.want, changes(t, p)); d != "" {
				t.Errorf("-want +got:\n%s", d)
			}
			if len(p.Unreachable) != len(in.Unreachable) {
				t.Errorf("of %v are told %v", in.Unreachable, p.Unreachable)
			}
		})
	}
}

// What is shown before the operator is asked: what there is by kind, and what stays.
func TestTraces(t *testing.T) {
	in := observation()
	m1 := in.made["m1"]
	m1.Kept = []string{"/var/a", "/var/b"}
	in.made["m1"], in.made["m2"] = m1, made{Traces: []reset.Trace{{Kind: "lock", Name: "l"}}}
	in.made["n1"] = made{}
	in.Unreachable["n2"], in.Unreachable["m3"] = errors.New("off"), errors.New("off")
	p, err := in.plan(Operation{})
	if err != nil {
		t.Fatal(err)
	}
	// The lock's files count where nothing else is: a run that was killed has left them.
	want := map[plan.ID]plan.State{"m1/reset:drover": {"unit": "1"}, "m2/reset:drover": {"lock": "1"}, "n1/reset:drover": nil}
	if d := cmp.Diff(want, p.Wanted.Known); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
	for _, i := range p.Wanted.Items {
		if (i.ID == "m1/reset:drover") != (i.Content == "/var/a\n/var/b") {
			t.Errorf("%s: %q stays", i.ID, i.Content)
		}
	}
}

func TestRefusals(t *testing.T) {
	lost, some := errors.New("the cluster's keys cannot be read"), []string{"m1"}
	unknown := func(in *world) { in.Observed.KeysErr = lost }
	for name, test := range map[string]struct {
		hosts   []string
		change  func(*world)
		refused string
	}{
		"a master": {some, nil, ""},
		"the quorum": {[]string{"m1", "m2"}, nil,
			"not reset: etcd would lose its quorum: now 3 of 3 members answer; quorum is 2; without m1, m2, 1 of 3 members answers"},
		"of which etcd is not known": {some, unknown,
			"not reset: whether etcd would keep its quorum without m1 is not known, and it has to be taken off etcd first: " + lost.Error()},
		"and a node":                   {[]string{"m1", "n1"}, unknown, lost.Error()},
		"a node alone":                 {[]string{"n1"}, unknown, ""},
		"all of them":                  {nil, unknown, ""},
		"a master on which nothing is": {some, func(in *world) { unknown(in); in.made["m1"] = made{} }, ""},
		"before a cluster": {some, func(in *world) {
			in.Observed.Result, in.Observed.Etcd = identity.Result{}, observed.Etcd{Disputed: lost}
		}, ""},
		"etcd does not answer": {some, func(in *world) { in.Observed.Etcd = observed.Etcd{Disputed: lost} },
			"not reset: whether etcd would keep its quorum without m1 is not known: " + lost.Error()},
		"what is there could not be looked": {nil, func(in *world) { in.made["n1"] = made{Err: lost} }, lost.Error()},
		"a host of another cluster": {nil, func(in *world) {
			in.Observed.Probes["n1"] = probe.Snapshot{Texts: map[string]string{membership.Path: membership.Note{Cluster: "other"}.Text()}}
		}, `n1 belongs to the cluster "other", not to "c"`},
	} {
		in := observation()
		if test.change != nil {
			test.change(&in)
		}
		_, err := in.plan(Operation{Hosts: test.hosts})
		if (err != nil) != (test.refused != "") || err != nil && !strings.Contains(err.Error(), test.refused) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Workloads are lost by the flag alone. Where the API does not tell of any, containers may be some.
func TestWorkloads(t *testing.T) {
	web := []kube.Workload{{Kind: "Deployment", Namespace: "shop", Name: "web", Pods: 2}}
	silent := errors.New("no API server answers")
	runs := func(in *world) {
		in.made["n1"] = made{Traces: []reset.Trace{{Kind: "container", Name: "1"}, {Kind: "container", Name: "2"}}}
	}
	for name, test := range map[string]struct {
		change func(*world)
		told   string
	}{
		"none": {runs, ""},
		"some": {func(in *world) { in.running = web }, "workloads still run there: Deployment shop/web (2 pods)"},
		"not known": {func(in *world) { runs(in); in.runningErr = silent },
			"the API does not answer and the pods on n1 (2 pods) cannot be identified"},
		"without any container": {func(in *world) { in.runningErr = silent }, ""},
	} {
		in := observation()
		test.change(&in)
		for _, lose := range []bool{false, true} {
			p, err := in.plan(Operation{WithWorkloads: lose})
			if err != nil {
				t.Fatal(err)
			}
			if len(p.Problems) == 0 && test.told == "" {
				continue
			}
			text := p.Problems.Error()
			if test.told == "" || !strings.Contains(text, test.told) || !strings.Contains(text, "--with-workloads") || p.Problems.HasErrors() == lose {
				t.Errorf("%s, --with-workloads=%v: %v", name, lose, p.Problems)
			}
		}
	}
}

// Nodes that the inventory does not list lose their cluster with it, and with nothing less.
func TestUnlistedNodes(t *testing.T) {
	in := observation()
	in.Observed.API.Nodes = append(in.Observed.API.Nodes, kube.NodeState{Name: "n9"})
	for _, hosts := range [][]string{nil, {"n1"}} {
		p, err := in.plan(Operation{Hosts: hosts})
		told := slices.ContainsFunc(p.Warnings, func(w string) bool {
			return strings.HasPrefix(w, "n9 is a node of the cluster, but not in the inventory")
		})
		if err != nil || told != (hosts == nil) {
			t.Errorf("%v: %v, %q", hosts, err, p.Warnings)
		}
	}
}

// The pods on a copy whose units run are duplicates, and the Node and etcd member of its name are the original's.
func TestRunningCopyIsOnlyWiped(t *testing.T) {
	in := observation()
	in.Unreachable["m2"] = &observed.LeftOutError{Host: "m2", Copy: &observed.Copy{Of: "m2", Sure: true}}
	in.Observed.Unreachable, in.runningErr = in.Unreachable, errors.New("not asked")
	in.made["m2"] = made{Traces: []reset.Trace{{Kind: "container", Name: "1"}}}
	p, err := in.plan(Operation{Hosts: []string{"m2"}})
	if got := changes(t, p); err != nil || len(p.Problems) > 0 || !slices.Equal(got, []string{"m2/reset:drover"}) {
		t.Errorf("%v, %v, %v", got, p.Problems, err)
	}
	if _, err := in.plan(Operation{}); err == nil {
		t.Error("the cluster is reset without the original")
	}
}
