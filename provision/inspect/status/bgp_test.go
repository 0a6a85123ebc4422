package status

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
)

// The peer that is off is named, and the healthy BIG-IP is not blamed.
func TestHostThatAnnouncesNothingYet(t *testing.T) {
	sessions, err := bgp.ParseBIRD(`name proto table state since info
Global_10_90_0_6 BGP master start 16:59:01 Connect
  GR recovery:    pending
Global_10_90_0_5 BGP master wait 16:59:02 Established
  GR recovery:    waiting
`)
	var o Observation
	o.Cluster = &inventory.Cluster{BigIPs: []inventory.BigIP{{Name: "f5-b", PeerAddress: netip.MustParseAddr("10.90.0.6")}}}
	got := BGPStatus{
		BigIPs: []BigIPStatus{{Name: "f5-a", Sessions: []BGPSession{{Host: "n", AtHost: find(sessions, netip.MustParseAddr("10.90.0.5"))}}}},
		Mesh:   []MeshStatus{o.mesh(inventory.Host{Name: "n"}, map[string]birdAnswer{"n": {sessions: sessions}})},
	}.Problems()
	if !slices.Equal(got, []string{"n: it announces nothing yet: its BIRD has just started, and waits for f5-b"}) {
		t.Errorf("%q, %v", got, err)
	}
}
