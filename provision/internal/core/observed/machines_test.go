package observed

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// What is at the address where the cluster knows a node is reset only when it is that
// node: others may have the address by now.
func TestOnlyTheFormerMachineIsReset(t *testing.T) {
	h := inventory.Host{Name: "n2", Address: netip.MustParseAddr("10.90.0.99")}
	s := State{UID: "u", Probes: map[string]probe.Snapshot{"n2": {MachineID: "new"}}}
	node := kube.NodeState{Name: "n2", Machine: "old", Address: netip.MustParseAddr("10.90.0.22")}
	note := func(text string) map[string]string { return map[string]string{membership.Path: text} }
	for name, test := range map[string]struct {
		snap probe.Snapshot
		is   bool
	}{
		"it":                                 {probe.Snapshot{MachineID: "old", Texts: note("cluster=c\nuid=u\nhost=n2\n")}, true},
		"it, half reset":                     {probe.Snapshot{MachineID: "old"}, true},
		"a machine of no cluster":            {probe.Snapshot{MachineID: "other"}, false},
		"one that does not say which it is":  {probe.Snapshot{}, false},
		"another host of the cluster":        {probe.Snapshot{MachineID: "old", Texts: note("cluster=c\nuid=u\nhost=n3\n")}, false},
		"a host of another cluster":          {probe.Snapshot{MachineID: "old", Texts: note("cluster=d\nuid=v\nhost=n2\n")}, false},
		"the one that takes its place":       {probe.Snapshot{MachineID: "new"}, false},
		"a cluster of that name, made again": {probe.Snapshot{MachineID: "old", Texts: note("cluster=c\nuid=v\nhost=n2\n")}, false},
	} {
		if err := s.another(&inventory.Cluster{Name: "c"}, h, node, test.snap); (err == nil) != test.is {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// What the inventory has at the address of a node that it does not list is not that node: it is
// not connected to, and nothing is said of its routes.
func TestAddressOfAnUnlistedNodeIsTaken(t *testing.T) {
	at := netip.MustParseAddr("10.90.0.29")
	c := collector{
		Source: Source{Cluster: &inventory.Cluster{Name: "c", KubeNodes: []inventory.Host{{Name: "n12", Role: inventory.RoleNode, Address: at}}}},
		State:  &State{Unreachable: map[string]error{}},
	}
	m := c.leaving(t.Context(), "n9", []cluster.Machine{{Name: "n9", Address: at, Master: true, Node: kube.NodeState{Name: "n9"}}})
	if !m.IsMember() || !m.Master || m.Address.IsValid() {
		t.Errorf("%+v", m)
	}
	if why := c.Unreachable["n9"]; why == nil || !strings.Contains(why.Error(), "at 10.90.0.29, where the cluster knows it, is n12 now") {
		t.Errorf("%v", why)
	}
}
