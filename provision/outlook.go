package provision

import (
	"slices"
	"strings"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/plan"
)

// Outlooks tells, for the differences that users do not notice yet, what is lost or will end.
func (r CheckReport) Outlooks() map[plan.ID]string {
	out := map[plan.ID]string{}
	redundant := []string{manifests.EtcdUnit, manifests.APIServerUnit, manifests.ControllerManagerUnit, manifests.SchedulerUnit, manifests.ControllerUnit}
	running := map[string]bool{}  // the units that run on some host
	peering := map[plan.ID]bool{} // the settings of the BIG-IPs whose sessions and routes are as wanted
	for _, c := range r.Plan.Changes {
		if c.ID.What() == "bgp:sessions" && c.Action == plan.NoOp {
			peering[desired.NeighborsID(c.ID.Host())] = true
		}
		if unit, ok := strings.CutPrefix(c.ID.What(), "unit:"); ok && (c.Action == plan.NoOp || isActive(c)) {
			running[unit] = true
		}
	}
	for _, c := range r.Plan.Pending() {
		unit, ok := strings.CutPrefix(c.ID.What(), "unit:")
		switch {
		case peering[c.ID] && c.Action == plan.Update:
			out[c.ID] = "its BGP still runs, but may not survive a failure or a restart"
		case !ok || c.Action == plan.Create || c.Action == plan.Look:
		case c.Action == plan.Restart:
			out[c.ID] = "it still runs, but may not start again"
		case isActive(c):
			if c.Before["enabled"] != "enabled" {
				out[c.ID] = "it still runs, but will not start at the next boot"
			}
		case slices.Contains(redundant, unit) && running[unit]:
			out[c.ID] = "redundancy is gone"
		case unit == manifests.ControllerUnit:
			out[c.ID] = "certificates will end, as nothing renews them"
		}
	}
	return out
}

// isActive reports whether the unit of a change was running.
func isActive(c plan.Change) bool { return strings.HasPrefix(c.Before["active"], "active") }
