package bgp

import (
	"slices"
	"testing"

	"github.com/droverctl/drover/inventory"
)

// These tests are named after what the users of other controllers for BIG-IPs, and of Calico, have reported.

func wantLines(t *testing.T, got []string, want ...string) {
	t.Helper()
	for _, line := range want {
		if !slices.Contains(got, line) {
			t.Errorf("%q is not in %q", line, got)
		}
	}
}

func TestPainOnlyTheDefaultASWorks(t *testing.T) {
	c := &inventory.Cluster{Name: "prod1", PodCIDR: prefix("10.100.0.0/16"), ServiceCIDR: prefix("10.101.0.0/16")}
	c.Calico.ASNumber, c.Calico.BlockSize = 65010, 26
	got := Render(New(c, inventory.BigIP{Name: "f5-a", PeerAddress: addr("10.90.0.5"), ASNumber: 4200000001}))
	wantLines(t, got, "bgp extended-asn-cap", "router bgp 4200000001", " neighbor prod1 remote-as 65010")
}

func TestPainRouteToSecondBlockIsMissed(t *testing.T) {
	p := testPeering()
	sessions, routes := healthy()
	p.Neighbors[0].Blocks = append(p.Neighbors[0].Blocks, prefix("10.100.7.0/26"))
	wantLines(t, Render(p), "ip prefix-list drover-prod1 seq 5 permit 10.100.0.0/16 le 26") // any block is accepted
	if found := Verify(p, sessions, routes); len(found) != 1 || found[0].Host != "kube-node-2" {
		t.Errorf("the missing route is not reported: %+v", found)
	}
}

func TestPainRestartOfCalicoDropsRoutes(t *testing.T) {
	wantLines(t, Render(testPeering()), " bgp graceful-restart restart-time 120")
}
