package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
)

// This file decides which masters must join an existing etcd cluster, and whether a master can be replaced safely.
// To replace a master is to give its name to a new machine. Selection.Replaced lists the hosts that the command
// replaces, and Selection.Targets those that it brings in line with the inventory.

// mayDiffer reports whether the machine found under this name may differ from the one that joined the cluster.
// That is allowed if the run replaces or removes the host.
func (a *assessor) mayDiffer(name string) bool {
	return a.Selection.Replaces(name) || a.Selection.Leaves(name)
}

// refuseReplaceWithoutCluster refuses to replace a master when there is no cluster, as that would create a new one.
func (a *assessor) refuseReplaceWithoutCluster() error {
	replaced := a.replacedMasters()
	if len(replaced) == 0 {
		return nil
	}
	return fmt.Errorf("%s cannot be replaced: no master that was reached is a member of a cluster %q. A cluster's data is on its masters: where none is left, `drover etcd recover --from FILE --identity KEY` restores a backup",
		replaced[0], a.Cluster.Name)
}

// requireReplacements refuses if a replacement machine is unreachable.
func (a *assessor) requireReplacements() error {
	for _, name := range a.Selection.Replaced {
		if a.Unreachable[name] != nil {
			return fmt.Errorf("the machine that is to take %s's place could not be reached: boot it; `drover facts` tries the login", name)
		}
	}
	return nil
}

// replacedMasters returns the names of the masters to replace.
func (a *assessor) replacedMasters() []string {
	return slices.DeleteFunc(slices.Clone(a.Selection.Replaced), func(name string) bool {
		h, _ := a.Cluster.Host(name)
		return h.Role != inventory.RoleMaster
	})
}

// findJoiningMasters finds the masters that have to join the existing etcd cluster. Commands that only drain, remove
// or replace nodes skip this.
func (a *assessor) findJoiningMasters() error {
	replaced := a.replacedMasters()
	if len(a.Selection.Targets) == 0 || len(a.Selection.Replaced) > len(replaced) {
		return nil
	}
	// There is nothing to do if every reachable master that stays is already a member.
	if len(replaced) == 0 && identity.Members(a.Selection.Remaining(a.Cluster), a.State.Probes, a.State.Masters) {
		return nil
	}
	members, err := a.State.Etcd.Members, a.State.Etcd.Disputed // Disputed: no quorum confirmed the list
	if err != nil {
		err = fmt.Errorf("etcd's members are not agreed on, so none can be added or taken away: %w", err)
		if len(replaced) > 0 {
			return diag.WithFix(err, "bring etcd's members back: `drover status` says how, and what to do if they are gone for good")
		}
		if empty := a.emptyMasters(); len(empty) > 0 {
			return diag.WithFix(fmt.Errorf("nothing is begun on %s, as only etcd knows whether a member of that name lost its disk: %w", strings.Join(empty, ", "), err),
				fmt.Sprintf("bring etcd's members back, as `drover status` shows; until then, leave %s out of the inventory", strings.Join(empty, ", ")))
		}
		a.warnUnobserved(err.Error())
		return nil
	}
	joiners, err := identity.Joining(a.Selection.Remaining(a.Cluster), a.State.Probes, members, a.Selection.Replaces)
	if err != nil {
		return err
	}
	// Warn about a master that was to be replaced, but turns out to need no join.
	for _, name := range replaced {
		if !slices.ContainsFunc(joiners, func(j cluster.Machine) bool { return j.Name == name }) {
			a.Warnings = append(a.Warnings, removal.NotReplaced(name, fmt.Sprintf("run `drover node remove %s` before, and `drover apply` then", name)))
		}
	}
	for _, j := range joiners {
		one, err := a.joiner(j)
		if err != nil {
			return err
		}
		a.Joining = append(a.Joining, one)
	}
	// Learners left by an interrupted run must go first: etcd accepts only one learner at a time.
	a.StaleLearners = identity.StaleLearners(a.Cluster, members)
	return nil
}

// emptyMasters returns the masters that have nothing installed yet and that this run would install.
func (a *assessor) emptyMasters() []string {
	return slices.DeleteFunc(identity.EmptyMasters(a.Selection.Remaining(a.Cluster), a.State.Probes), func(name string) bool {
		return !a.Selection.Targets[name] || a.Refusals.Concern(name)
	})
}

// joiner takes j, a master that is about to join etcd, and adds the Node of the machine that it replaces, if
// any. It fails if that machine is needed for the quorum or is still running.
func (a *assessor) joiner(j cluster.Machine) (cluster.Machine, error) {
	status := a.State.Etcd.Status
	if j.Etcd != nil { // the previous machine's etcd member must be removable without losing the quorum
		if err := status.Removing(j.Etcd.ID); err != nil {
			return j, quorumRefusal("replaced", j.Name, status, err)
		}
	}
	if !a.Selection.Replaces(j.Name) {
		return j, nil
	}
	h, _ := a.Cluster.Host(j.Name)
	at := h.Address
	j.Node = identity.PreviousNode(a.State.Probes[j.Name], a.State.Node(j.Name))
	unknown := a.State.API.Err != nil // the cause is reported in a warning
	switch {
	case unknown && j.IsElsewhere(at):
		return j, diag.WithFix(fmt.Errorf("%s cannot be replaced: whether the machine before still runs is not known while the cluster's API cannot be asked", j.Name),
			"repair the API, for instance by `drover apply` with its former address in the inventory")
	case a.State.API.NodesErr != nil && !unknown:
		return j, a.State.API.NodesErr
	}
	if err := identity.Runs(j, at, status); err != nil {
		return j, diag.WithFix(fmt.Errorf("%s cannot be replaced: %w", j.Name, err),
			fmt.Sprintf("power that machine off for good and wait until its heartbeats have stopped; "+
				"or, with its former address in the inventory, run `drover node remove %s`, which resets it, and let the other one join by `drover apply`", j.Name))
	}
	if j.IsElsewhere(at) {
		a.Warnings = append(a.Warnings, fmt.Sprintf("the machine that was %s is not reset: keep it off or wipe its disk, because it would run as the same node and holds the cluster's keys", j.Name))
	}
	return j, nil
}

// quorumRefusal explains why the named master's etcd member cannot be removed, and how to fix that. done is the
// refused action as it appears in the message, such as "replaced".
func quorumRefusal(done, name string, s etcd.Status, err error) error {
	fix := fmt.Sprintf("bring back the members that do not answer; then it can be %s", done)
	if s.Quorum().Voters == 1 {
		fix = "its data is nowhere else: bring its machine back; a cluster of three masters can do without one of them. " +
			"If it is gone for good, `drover etcd recover --from FILE --identity KEY` restores a backup"
	}
	return s.CannotLose(name, done, err, fix)
}
