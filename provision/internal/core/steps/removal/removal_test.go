package removal

import (
	"context"
	"net/netip"
	"slices"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

func inputs(nodes ...Node) Inputs {
	return Inputs{
		Nodes: nodes, Services: netip.MustParsePrefix("10.101.0.0/16"),
		Readable: []inventory.BigIP{{Name: "f5-a"}, {Name: "f5-b"}},
		Host:     func(string) host.Reader { return nil }, Wiped: func(context.Context, string) error { return nil },
	}
}

// The order that does not interrupt clients, whatever the order of the inputs.
func TestOrder(t *testing.T) {
	n := Node{Machine: cluster.Machine{Name: "n2", Address: netip.MustParseAddr("10.90.0.22")}, Reached: true}
	forgotten := plan.ID("f5-a/bgp:neighbors")
	s := Of(inputs(n), []plan.ID{forgotten})
	items := []plan.Item{{ID: forgotten, Needs: s.Drained}}
	have := map[plan.ID]plan.State{forgotten: nil}
	for _, r := range slices.Backward(s.Resources) {
		items = append(items, r.Item())
		have[r.Item().ID] = plan.State{"x": "y"}
	}
	p, err := plan.Diff("c", items, have)
	if err != nil {
		t.Fatal(err)
	}
	at := map[plan.ID]int{}
	for i, c := range p.Changes {
		at[c.ID] = i
	}
	order := []plan.ID{
		"cluster/cordon:n2", "cluster/exclude:n2", "f5-a/withdrawn:n2", "cluster/drain:n2", forgotten,
		"n2/reset:drover", "cluster/node:n2", "cluster/blocks:n2",
	}
	for i, id := range order[1:] {
		if _, there := at[id]; !there || at[order[i]] >= at[id] {
			t.Errorf("%s does not come after %s: %v", id, order[i], at)
		}
	}
	if at["f5-b/withdrawn:n2"] >= at["cluster/drain:n2"] || at["f5-b/withdrawn:n2"] == 0 {
		t.Error("pods go before the second BIG-IP is seen")
	}
	for _, id := range order[5:] {
		if c := p.Changes[at[id]]; c.Action != plan.Delete {
			t.Errorf("%s: %s", id, c.Action)
		}
	}
}

// If another machine takes over the name, the previous machine is reset at its own address, and its
// Node has another ID in the plan than the new one.
func TestOrderBeforeAnother(t *testing.T) {
	n := Node{Machine: cluster.Machine{Name: "n2", Address: netip.MustParseAddr("10.90.0.22"), Node: kube.NodeState{UID: "u"}}, Reached: true, Replaced: true, Connection: "n2@10.90.0.22"}
	s := Of(inputs(n), []plan.ID{"f5-a/bgp:neighbors"})
	var ids []plan.ID
	for _, r := range s.Resources {
		ids = append(ids, r.Item().ID)
	}
	for _, want := range []plan.ID{"n2@10.90.0.22/reset:drover", "cluster/former-node:n2", "cluster/blocks:n2", "cluster/drain:n2", "f5-a/withdrawn:n2"} {
		if !slices.Contains(ids, want) {
			t.Errorf("no %s: %v", want, ids)
		}
	}
	if got := FormerGone(s.Former["n2"]); !slices.Equal(got, []plan.ID{"cluster/former-node:n2", "cluster/blocks:n2"}) {
		t.Errorf("before another: %v", got)
	}
	if n.isNode(kube.NodeState{Name: "n2", UID: "another"}) || !n.isNode(kube.NodeState{Name: "n2", UID: "u"}) {
		t.Error("another's Node is taken for the one to go")
	}
	n.Connection = ""
	n.Reached = false
	for _, r := range Of(inputs(n), nil).Resources {
		if id := r.Item().ID; id.What() == "reset:drover" {
			t.Errorf("it resets the new machine: %s", id)
		}
	}
}

// A host that cannot be reached has no steps on it. For a host without an address, no routes are
// checked.
func TestUnreachable(t *testing.T) {
	for _, r := range Of(inputs(Node{Machine: cluster.Machine{Name: "n2"}}), nil).Resources {
		if id := r.Item().ID; id.Host() != plan.ClusterHost {
			t.Errorf("it has to do with %s", id)
		}
	}
}

func TestWithdrawnIsSeen(t *testing.T) {
	n := Node{Machine: cluster.Machine{Name: "n2", Address: netip.MustParseAddr("10.90.0.22")}}
	step := inputs(n).routesWithdrawn(n, inventory.BigIP{Name: "f5-a"})
	for text, want := range map[string]string{
		"": "none by way of it",
		"B       10.101.0.0/16 [200/0] via 10.90.0.21, eth0, 00:00:09\n":                                                               "none by way of it",
		"B       10.101.0.0/16 [200/0] via 10.90.0.21, eth0, 00:00:09\n                      [200/0] via 10.90.0.22, eth0, 00:00:09\n": "by way of it still: 10.101.0.0/16",
		"B       10.101.3.4/32 [200/0] via 10.90.0.22, eth0, 00:00:09\n":                                                               "by way of it still: 10.101.3.4/32",
		"B       10.100.1.0/26 [200/0] via 10.90.0.22, eth0, 00:00:09\n":                                                               "none by way of it", // a pod network; it stays until the pods are gone
	} {
		state, err := step.ReadState(context.Background(), resource.Observation{Hosts: map[string]probe.Snapshot{"f5-a": {Texts: map[string]string{probe.Routes: text}}}})
		if err != nil || state["service routes"] != want {
			t.Errorf("%q: %v, %v", text, state, err)
		}
	}
	if _, err := step.ReadState(context.Background(), resource.Observation{Hosts: map[string]probe.Snapshot{"f5-a": {Texts: map[string]string{probe.Routes: "% Unknown command."}}}}); err == nil {
		t.Error("what cannot be read is taken for none")
	}
}
