package reset

import (
	"context"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/lbservices"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

// removeServices adds the steps that stop the controllers, and then remove the objects of the cluster's Services from
// the BIG-IPs. It returns the IDs of the latter. Hosts are reset only after them: the objects are known by the
// cluster's UID, which goes with the masters.
func (r *resetting) removeServices() (removed []plan.ID) {
	devices := lbservices.Devices(r.in.Cluster)
	if !r.all || len(devices) == 0 {
		return nil
	}
	if r.in.Observed.UID == "" {
		if slices.ContainsFunc(r.masters, func(n removal.Node) bool { return !r.isBare(n.Name) }) {
			r.p.Warnings = append(r.p.Warnings, "no master has the cluster's CA, so which virtual servers on the BIG-IPs are its own is not known: any that are left stay")
		}
		return nil
	}
	var stopped []plan.ID
	for _, n := range r.masters {
		step := r.in.Removal.ControllerStopped(n)
		r.p.Add(step)
		stopped = append(stopped, step.ID)
	}
	if len(r.masters) < len(r.in.Cluster.KubeMasters) {
		r.p.Warnings = append(r.p.Warnings, "a controller may still run on a master that cannot be reached, and put virtual servers on the BIG-IPs again")
	}
	for _, d := range devices {
		step := lbservices.Removed(d, r.in.Observed.UID, stopped)
		r.p.Add(step)
		removed = append(removed, step.ID)
	}
	return removed
}

// forgetNeighbors adds the steps that remove the cluster's BGP configuration from the BIG-IPs that drover manages
// over SSH. It is used when `drover reset` destroys the whole cluster. The steps wait for those in needs.
func (r *resetting) forgetNeighbors(needs []plan.ID) {
	for _, f5 := range r.in.Cluster.BigIPs {
		if f5.Manage != inventory.ManageSSH {
			continue
		}
		if why := r.in.Unreachable[f5.Name]; why != nil {
			r.p.Unreachable[f5.Name] = why
			continue
		}
		peering := bgp.New(r.in.Cluster, f5)
		peering.UID = r.in.Observed.UID
		if _, err := bgp.Removal(r.in.Observed.Probes[f5.Name].Texts[probe.RunningConfig], peering); err != nil {
			r.p.Warnings = append(r.p.Warnings, err.Error()) // the configuration may belong to another cluster
			continue
		}
		r.p.Add(neighborsRemoved(peering, f5.Name, needs))
	}
}

// neighborsRemoved returns the step that removes a cluster's BGP neighbors and the rest of its configuration from
// the BIG-IP f5. The step's observed state is the list of commands that are still needed; nil means none.
func neighborsRemoved(peering bgp.Peering, f5 string, needs []plan.ID) resource.Step {
	return resource.Step{
		ID: desired.NeighborsID(f5), Needs: needs, Want: nil,
		ReadState: func(_ context.Context, seen resource.Observation) (plan.State, error) {
			lines, err := bgp.Removal(seen.Hosts[f5].Texts[probe.RunningConfig], peering)
			if err != nil || len(lines) == 0 {
				return nil, err
			}
			return plan.State{"to remove": strings.Join(lines, "\n")}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, c plan.Change) error {
			shell, err := w.Host(f5)
			if err != nil {
				return err
			}
			return bgp.Enter(ctx, shell, bgp.Paste(strings.Split(c.Before["to remove"], "\n")))
		},
	}
}
