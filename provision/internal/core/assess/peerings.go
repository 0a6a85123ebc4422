package assess

import (
	"fmt"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// warnOfPeerings warns about BIG-IPs that accept BGP routes outside the cluster's networks, and about hosts
// that announce more prefixes than expected. For a manually managed BIG-IP, it relies on what BIRD on the
// hosts reports. Parse errors are ignored here because the plan reports them.
func (a *assessor) warnOfPeerings() {
	if a.Selection.Partial(a.Cluster) || len(a.Cluster.BigIPs) == 0 { // Partial: the command targets only some hosts
		return
	}
	hosts := map[string][]bgp.Session{} // each host's BGP sessions, as reported by BIRD, Calico's BGP daemon
	for _, h := range a.Cluster.Hosts() {
		hosts[h.Name], _ = bgp.ParseBIRD(a.State.Probes[h.Name].BIRD)
	}
	for _, f5 := range a.Cluster.BigIPs {
		want := a.Kept.Peering(a.Cluster, f5) // includes the cluster members that the inventory omits
		want.UID = a.State.UID
		// Find the hosts that announce too many prefixes. If drover manages the BIG-IP over SSH, the BIG-IP's own
		// numbers replace those of the hosts.
		found := bgp.CrowdedByHand(want, hosts)
		if f5.Manage == inventory.ManageSSH {
			texts := a.State.Probes[f5.Name].Texts
			sessions, _ := bgp.ParseNeighbors(texts[probe.Neighbors])
			found = bgp.Crowded(want, sessions)
			if heeding, err := want.WithLiveState(texts[probe.Routes], texts[probe.Neighbors]); err == nil {
				if why := bgp.Unfiltered(texts[probe.RunningConfig], heeding); why != "" {
					a.Warnings = append(a.Warnings, why)
				}
			}
		}
		for _, f := range found {
			a.Warnings = append(a.Warnings, fmt.Sprintf("%s: BIG-IP %s: %s", f.Host, f5.Name, f.Text))
		}
	}
}
