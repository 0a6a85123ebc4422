package reset

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/etcd"
)

// This file has the checks that can refuse `drover reset`: workloads that still run on the hosts, and the loss of
// etcd's quorum when only some masters are reset.

// workloads returns a problem if user workloads are, or might be, running on the hosts to reset. If the API
// does not answer, hosts without containers count as free of workloads, so that an interrupted reset can
// continue.
func (r *resetting) workloads() diag.Problems {
	var p diag.Problem
	busy := r.busy()
	switch {
	case len(r.running) > 0:
		names := make([]string, len(r.running))
		for i, w := range r.running {
			names[i] = w.String()
		}
		p = diag.Problem{Summary: "workloads still run there: " + strings.Join(names, ", "), Fix: "move or delete them first; `drover node drain` moves those of a node"}
	case r.runningErr != nil && len(busy) > 0:
		p = diag.Problem{
			Summary: fmt.Sprintf("the API does not answer and the pods on %s cannot be identified, so workloads may run there", strings.Join(busy, ", ")),
			Fix:     "repair the API first: `drover status` says how",
		}
	default:
		return nil
	}
	if r.WithWorkloads {
		p.Severity, p.Summary = diag.Warning, p.Summary+" (--with-workloads loses them)"
	} else {
		p.Override = "--with-workloads"
	}
	return diag.Problems{p}
}

// busy lists the hosts that have running containers, each with its container count.
func (r *resetting) busy() (names []string) {
	for _, n := range slices.Concat(r.masters, r.nodes) {
		containers := 0
		for _, t := range r.made[n.Name].Traces {
			if t.Kind == "container" {
				containers++
			}
		}
		if containers > 0 {
			names = append(names, fmt.Sprintf("%s (%d pods)", n.Name, containers))
		}
	}
	return names
}

// remainingEtcd finds the etcd members of masters that are reset while the cluster remains, and describes etcd
// without them. It refuses a reset that would cost etcd its quorum. The description is shown in the plan, and is
// empty if there is nothing to check.
func (r *resetting) remainingEtcd() (string, error) {
	var names []string
	for _, n := range r.masters {
		if !r.isBare(n.Name) { // drover has installed something there
			names = append(names, n.Name)
		}
	}
	if r.all || len(names) == 0 { // r.all: the whole cluster is reset, so no quorum has to survive
		return "", nil
	}
	state, all := r.in.Observed, strings.Join(names, ", ")
	if err := cmp.Or(state.Err, state.KeysErr); err != nil {
		return "", fmt.Errorf("not reset: whether etcd would keep its quorum without %s is not known, and it has to be taken off etcd first: "+
			"%w. Fix that, or reset the whole cluster (`drover reset`)", all, err)
	}
	if state.Phase != identity.Existing { // etcd has never started
		return "", nil
	}
	status := state.Etcd.Status
	before, after := status.Quorum(), status.Losing(names...)
	switch {
	case len(status.Members) > 0 && !after.Has():
		return "", fmt.Errorf("not reset: etcd would lose its quorum: now %s; without %s, %s. "+
			"Reset fewer masters at once, or the whole cluster (`drover reset`)", before, all, after)
	case state.Etcd.Disputed != nil: // no quorum has confirmed the member list
		return "", diag.WithFix(fmt.Errorf("not reset: whether etcd would keep its quorum without %s is not known: %w", all, state.Etcd.Disputed),
			"`drover status` says how to mend etcd")
	}
	leaves := map[uint64]bool{}
	for i := range r.masters {
		if n := &r.masters[i]; slices.Contains(names, n.Name) {
			// A member that never started has no name. It must be removed too, because it blocks new
			// members. One at another address stays: see leavesNode.
			if m := n.EtcdMember(state.Etcd.Members); m != nil && m.Address() == n.Address {
				n.Etcd, leaves[m.ID] = m, true
			}
		}
	}
	status.Members = slices.DeleteFunc(slices.Clone(status.Members), func(m etcd.MemberStatus) bool { return leaves[m.ID] })
	left := status.Quorum()
	return fmt.Sprintf("goes on without %s: %d of its %d members stay, and %d of those may fail",
		all, left.Voters, before.Voters, left.Spare()), nil
}
