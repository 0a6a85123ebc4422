package assess

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

func TestWarnOfPeerings(t *testing.T) {
	ip := netip.MustParseAddr
	c := &inventory.Cluster{
		Name: "c1", PodCIDR: netip.MustParsePrefix("10.100.0.0/16"), ServiceCIDR: netip.MustParsePrefix("10.101.0.0/16"),
		KubeNodes: []inventory.Host{{Name: "n1", Address: ip("10.90.0.21")}},
		BigIPs: []inventory.BigIP{
			{Name: "f5-a", ASNumber: 64512, Manage: inventory.ManageSSH, PeerAddress: ip("10.90.0.5")},
			{Name: "f5-b", ASNumber: 64512, Manage: inventory.ManageManual, PeerAddress: ip("10.90.0.6")},
			{Name: "f5-c", ASNumber: 64512, Manage: inventory.ManageSSH, PeerAddress: ip("10.90.0.7")}, // away
		},
	}
	c.Calico.ASNumber, c.Calico.BlockSize = 64512, 26
	s := &assessor{Result: Result{Cluster: c, Selection: observed.Whole(c), State: &observed.State{}}}
	s.State.Probes = map[string]probe.Snapshot{
		"f5-a": {Texts: map[string]string{
			probe.Neighbors: "BGP neighbor is 10.90.0.21, remote AS 64512\n  BGP state = Established, up for 00:01:00\n  3000 accepted prefixes\n",
			probe.Routes:    "B       192.0.2.0/24 [200/0] via 10.90.0.21, external, 00:00:43\n",
		}},
		"n1": {BIRD: "name     proto    table    state  since       info\nGlobal_10_90_0_6 BGP      master   up     16:59:04    Established   \n  Routes:         0 imported, 4000 exported, 0 preferred\n"},
	}
	s.warnOfPeerings()
	want := []string{"f5-a accepts all routes from the hosts", "n1: BIG-IP f5-a: it announces 3000 prefixes", "n1: BIG-IP f5-b: it announces 4000 prefixes"}
	if len(s.Warnings) != len(want) {
		t.Fatalf("got %q", s.Warnings)
	}
	for i, part := range want {
		if !strings.Contains(s.Warnings[i], part) {
			t.Errorf("%q does not say %q", s.Warnings[i], part)
		}
	}
	s.Warnings, s.Selection = nil, observed.Selection{Hosts: c.KubeMasters}
	if s.warnOfPeerings(); len(s.Warnings) > 0 {
		t.Errorf("a run about one node warns: %q", s.Warnings)
	}
}
