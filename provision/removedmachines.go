package provision

import (
	"cmp"
	"context"
	"slices"

	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/history"
	"github.com/droverctl/drover/provision/internal/removal"
	"github.com/droverctl/drover/provision/internal/reset"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/report"
)

// machinesToRemove are the machines that are to leave the cluster, for the masters to remember.
func (p *Plan) machinesToRemove() (all []history.Machine) {
	for _, n := range p.proposal.Leaving {
		if n.Former == nil { // else the inventory names who comes
			all = append(all, history.Machine{Name: n.Name, ID: cmp.Or(p.found.State.MachineID(n.Name), p.found.State.Probes[n.Name].MachineID), Address: n.Address})
		}
	}
	return all
}

// alreadyReset are the machines to be reset on which an earlier run has left nothing, as a plan has it.
// Where this one has taken the lock on them, that is to be given back as after a wipe.
func alreadyReset(p plan.Plan) (names []string) {
	for _, c := range p.Changes {
		if name := c.ID.Host(); c.ID == removal.ResetID(name) && c.Action == plan.NoOp {
			names = append(names, name)
		}
	}
	return names
}

// removedWithoutReset are the machines that are to leave the cluster as they are.
func (p *Plan) removedWithoutReset() (all []history.Machine) {
	for _, n := range p.proposal.Leaving {
		if !n.Reached && !n.Ended { // else the run before has told
			all = append(all, history.Machine{Name: n.Name, ID: p.found.State.MachineID(n.Name)})
		}
	}
	return all
}

// removedMachines are those that have, and those that were reset.
func (p *Plan) removedMachines(r report.Report, resetHosts []string) []history.Machine {
	done := doneIDs(r)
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

// hostWasReset deletes the lock's files from a host that was reset. On a master that holds the lock, Release does it.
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
