package provision

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/operation/apply"
	"github.com/droverctl/drover/provision/operation/drain"
	"github.com/droverctl/drover/provision/operation/remove"
	"github.com/droverctl/drover/provision/plan"
)

// A run about one node knows nothing of the others' sessions, and must not have the
// whole of a BIG-IP's side entered anew for that: its router-id ends sessions.
func TestByHandForOneNewNode(t *testing.T) {
	host := func(name, at string) inventory.Host {
		return inventory.Host{Name: name, Address: netip.MustParseAddr(at)}
	}
	c := &inventory.Cluster{
		Name: "lab", PodCIDR: netip.MustParsePrefix("10.100.0.0/16"), ServiceCIDR: netip.MustParsePrefix("10.101.0.0/16"),
		KubeMasters: []inventory.Host{host("m1", "10.90.0.11")}, KubeNodes: []inventory.Host{host("n1", "10.90.0.21"), host("n2", "10.90.0.22")},
		BigIPs: []inventory.BigIP{{Name: "f5-a", ASNumber: 64512, Manage: inventory.ManageManual, PeerAddress: netip.MustParseAddr("10.90.0.5")}},
	}
	p := plan.Plan{Changes: []plan.Change{{Item: plan.Item{ID: "n2/bgp:f5-a"}, Action: plan.Create}}}
	s := assess.Result{Cluster: c, Selection: apply.Add{Nodes: []string{"n2"}}.Select(c, nil)}
	got := manualBigIPs(s, p, nil)
	if len(got) != 1 || !slices.Equal(got[0].Missing, []string{"n2"}) {
		t.Fatalf("%+v", got)
	}
	text := strings.Join(got[0].Enter, "\n")
	if strings.Contains(text, "router-id") || strings.Contains(text, "10.90.0.21") || !strings.Contains(text, "neighbor 10.90.0.22 peer-group lab") {
		t.Errorf("it has this entered:\n%s", text)
	}
	s = assess.Result{Cluster: c, Selection: drain.Drain{Nodes: []string{"n2"}}.Select(c, nil)}
	if got := manualBigIPs(s, p, nil); got != nil {
		t.Errorf("a drain has this entered: %+v", got)
	}
}

func TestWhomATaskConcerns(t *testing.T) {
	c := &inventory.Cluster{
		KubeMasters: []inventory.Host{{Name: "m1", Role: inventory.RoleMaster}}, KubeNodes: []inventory.Host{{Name: "n1"}, {Name: "n2"}},
		BigIPs: []inventory.BigIP{{Name: "f5-a", Manage: inventory.ManageSSH}},
	}
	names := []string{"n2"}
	for name, test := range map[string]struct {
		scope observed.Selection
		want  string
	}{
		"apply":          {apply.Operation{}.Select(c, nil), "m1 n1 n2 f5-a"},
		"add":            {apply.Add{Nodes: names}.Select(c, nil), "m1 n2 f5-a"},
		"drain":          {drain.Drain{Nodes: names}.Select(c, nil), "m1"},
		"prune":          {remove.Prune{Options: remove.Options{Names: names}}.Select(c, nil), "m1 n1 n2 f5-a"},
		"replace":        {remove.Replace{Options: remove.Options{Names: names}}.Select(c, nil), "m1 n2 f5-a"},
		"replace-master": {remove.ReplaceMaster{Name: "n2"}.Select(c, nil), "m1 n1 n2 f5-a"},
		"remove":         {remove.Operation{Options: remove.Options{Names: names}}.Select(c, nil), "m1 n2 f5-a"},
	} {
		if got := strings.Join(inventory.Names(test.scope.Hosts), " "); got != test.want {
			t.Errorf("%s: %v, want %s", name, got, test.want)
		}
	}
}

// A machine that is removed leaves, also with --prune. One that is replaced does not.
func TestWhoLeaves(t *testing.T) {
	c, n2 := &inventory.Cluster{KubeNodes: []inventory.Host{{Name: "n1"}, {Name: "n2"}}}, remove.Options{Names: []string{"n2"}}
	for _, o := range []operation.Operation{remove.Operation{Options: n2}, remove.Prune{Options: n2}, remove.Replace{Options: n2}} {
		_, replace := o.(remove.Replace)
		if s := o.Select(c, nil); s.Leaves("n2") == replace || s.Replaces("n2") != replace || s.Leaves("n1") {
			t.Errorf("%T: %+v", o, s)
		}
	}
}
