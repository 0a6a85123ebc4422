package assess

import (
	"fmt"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// unreachableCheck is the preflight check whose waiver for a BIG-IP accepts that it cannot reach the cluster's DNS.
const unreachableCheck = "port-unreachable"

// bigIPFaults returns what keeps the clients behind each BIG-IP from the cluster, and is not drover's to change. It warns of
// a BIG-IP that could not try.
func (a *assessor) bigIPFaults() (faults []string) {
	for _, f5 := range a.Cluster.BigIPs {
		for _, n := range bgp.ShutDown(a.State.Probes[f5.Name].Texts[probe.RunningConfig], a.Kept.Peering(a.Cluster, f5)) {
			faults = append(faults, diag.FixInline.Join(fmt.Sprintf("%s: its neighbor %s is shut down, so it has no routes from there", f5.Name, n),
				fmt.Sprintf("in its BGP process, enter `no neighbor %s shutdown`", n)))
		}
		c := a.State.Probes[f5.Name].Service
		switch _, waived := a.Cluster.Preflight.Waiver(unreachableCheck, f5.Name); {
		case waived:
		case c.Err != nil:
			a.warnUnobserved(diag.FixInline.Join(fmt.Sprintf("%s could not try whether it reaches the service address %s: %v", f5.Name, c.To, c.Err),
				fmt.Sprintf("if it lacks bash or timeout, waive the check %s for it", unreachableCheck)))
		case c.Failed > 0:
			faults = append(faults, diag.FixInline.Join(fmt.Sprintf("%s: %d of %d connections from it to the service address %s fail", f5.Name, c.Failed, c.Tried, c.To),
				"if no other line has the cause, remove the route, firewall rule or NetworkPolicy that stops them"))
		}
	}
	return faults
}
