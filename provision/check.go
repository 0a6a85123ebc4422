package provision

import (
	"context"
	"maps"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/fleet/lock"
	"github.com/droverctl/drover/provision/operation/apply"
	"github.com/droverctl/drover/provision/plan"
)

// CheckReport says whether a cluster matches its inventory.
type CheckReport struct {
	Cluster string
	// Plan has the differences as its pending changes.
	Plan plan.Plan
	// Unreachable has the error of each unreachable host, by name.
	Unreachable map[string]error
	// LeftOut says why apply would leave out hosts that answer. It cannot mend them, so they are no difference.
	LeftOut []string
	// Unseen lists the parts of the cluster that could not be observed.
	Unseen []string
	// Faults lists what harms the cluster without being a difference in Plan, each with its fix.
	Faults []string
	// Warnings lists what is wrong with Services of type LoadBalancer and is not for `drover apply` to end.
	Warnings []string
	// Fixes says what to do about the differences in Plan that `drover apply` does not end.
	Fixes map[plan.ID]string
	// Waiting describes the upgrades and BGP passwords that the inventory asks for but `drover apply` leaves.
	Waiting []string
	// Run is the active drover run that holds the cluster-wide lock, or nil. Same is true if that run uses the
	// same inventory as this check.
	Run  *LockEntry
	Same bool
}

// InSync reports whether everything was observed and matches the inventory.
func (r CheckReport) InSync() bool {
	return len(r.Unreachable) == 0 && len(r.Unseen) == 0 && len(r.Faults) == 0 && len(r.Plan.Pending()) == 0
}

// Check probes every host in one round trip and compares the result with the inventory. It writes nothing. If
// something differs or the probes found the cluster locked, it reads the lock again to see whether another run
// is making changes.
func Check(ctx context.Context, c *inventory.Cluster, o Options) (CheckReport, error) {
	r := CheckReport{Cluster: c.Name}
	o.noDetails, o.ReadOnly, o.Health = true, true, true
	client := NewClient(c, o)
	defer client.Close()
	p, err := client.Plan(ctx, apply.Operation{})
	if p != nil {
		r.Plan, r.Unreachable, r.Unseen, r.Waiting = p.Plan, maps.Clone(p.Unreachable), p.Unseen, p.Waiting
		r.Faults, r.Fixes = p.found.Faults, p.found.FailingFixes(p.Plan)
		r.Warnings = append(p.found.State.API.Balancing.Warnings(), p.found.State.API.Balancing.Unserved()...)
		for _, name := range slices.Sorted(maps.Keys(p.Unreachable)) {
			if why := p.found.State.LeftOut(name); why != nil && (why.Copy == nil || why.Copy.Sure) { // else it may be the member
				r.LeftOut = append(r.LeftOut, why.Error())
				delete(r.Unreachable, name)
			}
		}
	}
	if ctx.Err() != nil { // the observation may be incomplete
		return r, orCause(ctx, err)
	}
	switch {
	case p == nil: // planning failed early, so read the lock over new connections
		client.Close()
		again := NewClient(c, o)
		defer again.Close()
		r.noteHolder(again.ReadLock(ctx).State, c)
	case err != nil || !r.InSync() || p.claims().Held: // Held: the probes found the cluster locked
		r.noteHolder(p.lockMasters(client).Show(ctx), c)
	}
	if ctx.Err() != nil {
		return r, orCause(ctx, err)
	}
	if err != nil && r.Run != nil { // the other run's unfinished changes may have caused the error
		err = nil
		if !r.Same {
			err = &LockBusyError{Entry: *r.Run}
		}
	}
	return r, err
}

// orCause returns err, or else why ctx was canceled.
func orCause(ctx context.Context, err error) error {
	if err != nil {
		return err
	}
	return context.Cause(ctx)
}

// noteHolder sets r.Run and r.Same from the state of the lock. It ignores a holder whose process is known to have
// exited.
func (r *CheckReport) noteHolder(s lock.State, c *inventory.Cluster) {
	if !s.Held || s.Entry.Dead() {
		return
	}
	r.Run = &s.Entry
	r.Same = s.Entry.Inventory != "" && s.Entry.Inventory == digestOf(c)
}
