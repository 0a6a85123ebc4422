package assess

import (
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// A master whose fragment is missing stays on the hosts' lists even while the
// cluster cannot be asked; once it can, the cluster's word counts.
func TestKeep(t *testing.T) {
	ip := netip.MustParseAddr
	c := &inventory.Cluster{
		KubeMasters: []inventory.Host{{Name: "m1", Address: ip("10.90.0.11")}},
		KubeNodes:   []inventory.Host{{Name: "n1", Address: ip("10.90.0.21")}},
	}
	files, err := manifests.LoadBalancer{Masters: []manifests.Backend{
		{Name: "m1", Address: ip("10.90.0.11")}, {Name: "m2", Address: ip("10.90.0.12")},
	}}.Files()
	if err != nil {
		t.Fatal(err)
	}
	texts := map[string]string{}
	for _, f := range files {
		texts[f.Path] = string(f.Content)
	}
	seen := map[string]probe.Snapshot{"n1": {Texts: texts}}
	m3 := cluster.Machine{Name: "m3", Address: ip("10.90.0.13"), Master: true, Etcd: &etcd.Member{}}
	known := []cluster.Machine{{Name: "m1", Address: ip("10.90.0.11"), Master: true}, m3}
	for _, test := range []struct {
		unknown bool
		want    desired.Kept
	}{
		{false, desired.Kept{Members: []cluster.Machine{m3}}},
		{true, desired.Kept{Unknown: true, Members: []cluster.Machine{{Name: "m2", Address: ip("10.90.0.12"), Master: true}, m3}}},
	} {
		got := unlistedMembers(c, known, seen, test.unknown)
		if diff := cmp.Diff(test.want, got, cmp.Comparer(func(a, b netip.Addr) bool { return a == b })); diff != "" {
			t.Error(diff)
		}
	}
	if got, want := unlistedWarning(m3), "m3 is in the cluster but not in the inventory: drover leaves it alone; `drover node remove m3` removes it"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Who is to go is on no list any more, named by the inventory or not.
func TestWhoIsToGoIsNotKept(t *testing.T) {
	f5 := inventory.BigIP{Name: "f5-a", ASNumber: 64512}
	gone := cluster.Machine{Name: "n2", Address: netip.MustParseAddr("10.90.0.22")}
	n2 := []string{"n2"}
	for name, test := range map[string]struct {
		selected observed.Selection
		want     int
	}{"it leaves": {observed.Selection{Leaving: n2}, 1}, "it is replaced": {observed.Selection{Replaced: n2}, 2}} {
		named := &inventory.Cluster{KubeNodes: []inventory.Host{{Name: "n1", Address: netip.MustParseAddr("10.90.0.21")}, {Name: gone.Name, Address: gone.Address}}}
		if got := len(bgp.New(test.selected.Remaining(named), f5).Neighbors); got != test.want {
			t.Errorf("%s, named: %d neighbors", name, got)
		}
		unlisted := &inventory.Cluster{KubeNodes: named.KubeNodes[:1]}
		kept := desired.Kept{Members: (&assessor{Result: Result{Selection: test.selected, State: &observed.State{}}}).staying([]cluster.Machine{gone})}
		if got := len(kept.Peering(unlisted, f5).Neighbors); got != test.want {
			t.Errorf("%s, not named: %d neighbors", name, got)
		}
	}
}
