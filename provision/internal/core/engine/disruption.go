package engine

import (
	"fmt"

	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/plan"
)

// disrupts reports whether a change affects a resource that is in service. Creating a resource does not, and
// neither does plan.Look, the action for a resource that could not be observed during planning.
func (r *run) disrupts(c plan.Change) bool {
	if c.Action == plan.Create || c.Action == plan.Look {
		return false
	}
	disruptable, ok := r.Resources[c.ID].(resource.Disruptable)
	return !ok || !disruptable.OutOfService(c.Before)
}

// checkDisruption returns an error if the change would disrupt a service that must not be disrupted now: its
// host-by-host rollout (named by c.Serial) was halted after a failure, or the resource's own check objects, for
// example because etcd would lose its quorum.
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
	if c.ID.Host() == plan.ClusterHost || r.onlyWaits(c.ID) { // an API or etcd change, or a mere wait
		return // only the changes that depend on it are skipped
	}
	if r.Optional != nil && r.Optional(c.ID) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failedHosts[c.ID.Host()] == nil {
		r.failedHosts[c.ID.Host()] = fmt.Errorf("%s failed on this host: %w", c.ID.What(), err)
	}
	// trialFor marks a canary: a unit that was already down and tries the new files before the other hosts.
	if n := r.nodes[c.ID]; (n.isRolling() || n.trialFor != nil) && r.haltedSerials[c.Serial] == nil {
		r.haltedSerials[c.Serial] = fmt.Errorf("%s failed, so it is not repeated on other hosts", c.ID)
	}
}
