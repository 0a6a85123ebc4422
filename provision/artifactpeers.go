package provision

import (
	"net/netip"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/artifact/fanout"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// artifactPeers sets up fan-out, in which hosts download the release files that the plan installs from each
// other instead of from the mirror or upstream. It returns nil if the inventory does not enable fan-out.
func artifactPeers(of *inventory.Cluster, p plan.Plan, byID map[plan.ID]resource.Resource, sink report.Sink, now func() time.Time) *fanout.Peers {
	if !of.Artifacts.FanOut {
		return nil
	}
	wanted := map[string]int{} // number of hosts that need each file, by digest
	for _, c := range p.Pending() {
		switch r := byID[c.ID].(type) {
		case resource.Release: // a new version that is unpacked ahead of an upgrade
			wanted[r.Sum()]++
		case resource.Artifact:
			if !r.Staged { // a staged version is already on the host and needs no download
				wanted[r.Sum()]++
			}
		}
	}
	addresses := map[string]netip.Addr{}
	for _, h := range of.Hosts() {
		addresses[h.Name] = h.Address
	}
	return fanout.New(fanout.Config{
		Dir: resource.OptDir + "/.fan-out", Port: uint16(of.Artifacts.FanOutPort), Addresses: addresses, Wanted: wanted,
		Warn: func(name, text string) {
			sink.Event(report.Event{Time: now(), Kind: report.Warning, Host: name, Text: text})
		},
	})
}
