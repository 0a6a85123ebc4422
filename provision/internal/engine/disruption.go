package engine

import (
	"fmt"

	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/plan"
)

// disrupts reports whether a change affects a resource that is in service.
func (sc *schedule) disrupts(c plan.Change) bool {
	if c.Action == plan.Create || c.Action == plan.Look {
		return false
	}
	disruptable, ok := sc.Resources[c.ID].(resource.Disruptable)
	return !ok || !disruptable.OutOfService(c.Before)
}

// checkDisruption returns an error if the change would disrupt a service that must not be disrupted now.
func (r *run) checkDisruption(c plan.Change) error {
	if !r.disrupts(c) {
		return nil
	}
	var err error
	if r.nodes[c.ID].isRolling() {
		r.mu.Lock()
		err = r.haltedSerials[c.Serial]
		r.mu.Unlock()
	}
	if disruptable, ok := r.Resources[c.ID].(resource.Disruptable); ok && err == nil {
		err = disruptable.CanDisrupt(r.ctx, r.Env)
	}
	return err
}

// skipDependents records that c failed, so that no further changes start on its host. If c is part of a rolling
// change (a group with the same Serial, applied host by host), the rollout stops on the other hosts too.
func (r *run) skipDependents(c plan.Change, err error) {
	if c.ID.Host() == plan.ClusterHost || r.onlyWaits(c.ID) {
		return // only the changes that depend on it are skipped
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failedHosts[c.ID.Host()] == nil {
		r.failedHosts[c.ID.Host()] = fmt.Errorf("%s failed on this host: %w", c.ID.What(), err)
	}
	if n := r.nodes[c.ID]; (n.isRolling() || n.trialFor != nil) && r.haltedSerials[c.Serial] == nil {
		r.haltedSerials[c.Serial] = fmt.Errorf("%s failed, so it is not repeated on other hosts", c.ID)
	}
}
