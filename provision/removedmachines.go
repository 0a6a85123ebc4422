package provision

import (
	"cmp"
	"context"
	"slices"

	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/internal/core/steps/reset"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/fleet/history"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// This file keeps track of machines that leave the cluster: it builds their entries for the run history on the
// masters, and deletes the files of drover's cluster lock from those that were reset (wiped of drover's
// components).

// machinesToRemove returns the machines that leave the cluster, for the run history that is stored on the
// masters.
func (p *Plan) machinesToRemove() (all []history.Machine) {
	for _, n := range p.proposal.Leaving {
		if !n.Replaced { // a replaced host stays in the inventory
			all = append(all, history.Machine{Name: n.Name, ID: cmp.Or(p.found.State.MachineID(n.Name), p.found.State.Probes[n.Name].MachineID), Address: n.Address})
		}
	}
	return all
}

// alreadyReset returns the machines that an earlier run has reset. This run may have left lock files on them.
func alreadyReset(p plan.Plan) (names []string) {
	for _, c := range p.Changes {
		if name := c.ID.Host(); c.ID == removal.ResetID(name) && c.Action == plan.NoOp {
			names = append(names, name)
		}
	}
	return names
}

// removedWithoutReset returns the machines that leave the cluster but keep their kubelet and its credentials. The
// history records them, so that drover can warn when another machine gets the same name.
func (p *Plan) removedWithoutReset() (all []history.Machine) {
	for _, n := range p.proposal.Leaving {
		// Without an SSH connection (Reached), a machine cannot be reset. Ended means that an earlier run has
		// deleted its Node, and has already recorded the machine.
		if !n.Reached && !n.Ended {
			all = append(all, history.Machine{Name: n.Name, ID: p.found.State.MachineID(n.Name)})
		}
	}
	return all
}

// removedMachines returns the machines that the run removed without a reset, and those that it reset.
func (p *Plan) removedMachines(r report.Report, resetHosts []string) []history.Machine {
	done := doneIDs(r)
	// Keep only the machines whose Node this run has deleted. "former-node" is that step for a replaced machine.
	all := slices.DeleteFunc(p.removedWithoutReset(), func(m history.Machine) bool {
		id := func(kind string) string { return string(plan.NewID(plan.ClusterHost, kind, m.Name)) }
		return !slices.Contains(done, id("node")) && !slices.Contains(done, id("former-node"))
	})
	for _, name := range resetHosts {
		if id := p.found.State.Probes[name].MachineID; id != "" {
			all = append(all, history.Machine{Name: name, ID: id, Reset: true})
		}
	}
	return all
}

// hostWasReset deletes the files of drover's cluster lock from a host that was reset. If the host is a master
// on which this run holds the lock, the deletion is left to Lock.Release.
func (c *Client) hostWasReset(ctx context.Context, name string) error {
	l := c.lock
	if l == nil {
		return fleet.ErrNotLocked
	}
	l.mu.Lock()
	l.resetHosts = append(l.resetHosts, name)
	l.mu.Unlock()
	if slices.Contains(l.lease.Masters(), name) {
		return nil
	}
	ctx, done, err := l.lease.Permit(ctx)
	if err != nil {
		return err
	}
	defer done()
	return reset.Forget(ctx, c.fleet.Claims(name))
}
