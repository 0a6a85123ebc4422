package remove

import (
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/plan"
)

// This file has the parts of a removal that concern masters: the checks that etcd and the API survive it, and the
// load balancers (an HAProxy on each host) through which hosts reach the API servers.

// changesAllBalancers reports whether a master is removed from the local API load balancer of every host, so that
// all hosts are selected. There are no such load balancers if the inventory sets an API endpoint. For a machine
// that is not in the inventory, only the observed state (known, nil at first) shows whether it is a master.
func (o Options) changesAllBalancers(c *inventory.Cluster, known *observed.State) bool {
	named := func(h inventory.Host) bool { return o.has(h.Name) }
	member := func(m cluster.Machine) bool { return m.Master && o.has(m.Name) }
	return c.API.Endpoint == "" &&
		(slices.ContainsFunc(c.KubeMasters, named) || known != nil && slices.ContainsFunc(known.Members, member))
}

// leavingMasters returns the names of the masters to remove.
func (r *removing) leavingMasters() []string {
	var names []string
	for _, n := range r.p.Leaving {
		if n.Master {
			names = append(names, n.Name)
		}
	}
	return names
}

// remainingMembers returns the inventory without the hosts to remove and without those that have not joined: a
// removal must not configure other hosts.
func (r *removing) remainingMembers() *inventory.Cluster {
	return r.in.Desired.Cluster.Without(func(h inventory.Host) bool {
		if h.Role == inventory.RoleMaster {
			return !slices.Contains(r.in.Observed.Masters, h.Name)
		}
		// A worker has joined if it has drover's membership file. An unreachable one is assumed to have joined.
		return !identity.HasNote(r.in.Observed.Probes[h.Name]) && r.p.Unreachable[h.Name] == nil
	})
}

// balancerIDs returns the API load balancers of the remaining hosts, if they have to drop a master. With --prune
// they include those of hosts that join in the same run.
func (r *removing) balancerIDs() []plan.ID {
	if r.in.Cluster.API.Endpoint != "" || len(r.leavingMasters()) == 0 {
		return nil
	}
	var ids []plan.ID
	for _, h := range r.staying.Hosts() {
		if r.p.Unreachable[h.Name] == nil {
			ids = append(ids, resource.UnitID(h.Name, manifests.HAProxyUnit))
		}
	}
	return ids
}

// checkMasters finds the etcd members of the masters to remove, and refuses a removal that the cluster
// would not survive. Members that do not answer are removed first: they raise the quorum without
// contributing to it.
func (r *removing) checkMasters() error {
	names := r.leavingMasters()
	if len(names) == 0 {
		return nil
	}
	all := strings.Join(names, ", ")
	members := r.in.Observed.Etcd.Members
	status := r.in.Observed.Etcd.Status.Distrusting(func(name string) error {
		if full := r.in.Observed.LeftOut(name); full != nil && full.Copy == nil {
			return full
		}
		return nil
	})
	if err := r.in.Observed.Etcd.Disputed; err != nil {
		return diag.WithFix(fmt.Errorf("%s cannot be removed: no quorum of etcd confirms its member list: %w", all, err),
			"bring etcd's members back: `drover status` says how, and what to do if they are gone for good")
	}
	for i := range r.p.Leaving {
		if n := &r.p.Leaving[i]; n.Master {
			n.Etcd = n.EtcdMember(members)
		}
	}
	answers := func(n removal.Node) int {
		if n.Etcd != nil && slices.ContainsFunc(status.Members, func(m etcd.MemberStatus) bool { return m.ID == n.Etcd.ID && m.Answers() }) {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(r.p.Leaving, func(a, b removal.Node) int { return answers(a) - answers(b) })
	return r.refuseLeaving(all, status)
}

// refuseLeaving refuses to remove masters that etcd or the API needs, and warns if an even number remains. "all"
// lists the names of the masters to remove, for messages.
func (r *removing) refuseLeaving(all string, status etcd.Status) error {
	var ids []uint64
	for _, n := range r.p.Leaving {
		if n.Etcd != nil {
			ids = append(ids, n.Etcd.ID)
		}
	}
	left := 0
	for _, m := range status.Members {
		if !m.Learner && !slices.Contains(ids, m.ID) {
			left++
		}
	}
	switch err := status.RemovingEach(ids...); {
	case left == 0:
		return lastMasterError(all)
	case err != nil:
		return r.quorumError(all, status, err)
	}
	if left%2 == 0 && len(ids) > 0 {
		r.p.Warnings = append(r.p.Warnings, fmt.Sprintf("%d masters are left, of which %d may fail: an even number survives no more than one less", left, (left-1)/2))
	}
	// The rest of the removal needs an API server.
	if err := r.serving; err != nil {
		return diag.WithFix(fmt.Errorf("%s cannot be removed: no other API server is ready: %w", all, err),
			"bring back one of those, for instance with `drover apply`")
	}
	return nil
}

// lastMasterError returns the refusal to remove the last master.
func lastMasterError(all string) error {
	return diag.WithFix(fmt.Errorf("%s cannot be removed: no other master is left, and its etcd holds all data of the cluster", all),
		"have another master join first, or end the whole cluster with `drover reset`")
}

// quorumError returns the refusal of a removal that would cost etcd its quorum.
func (r *removing) quorumError(all string, status etcd.Status, err error) error {
	var silent []string
	for _, m := range status.Members {
		if !m.Learner && !m.Answers() && !r.has(m.Name) {
			silent = append(silent, m.String())
		}
	}
	fix := "remove fewer at once"
	if len(silent) > 0 {
		fix = fmt.Sprintf("bring back the members that do not answer or, if they are lost for good, remove them first: `drover node remove %s --unreachable`", strings.Join(silent, " "))
	}
	return status.CannotLose(all, "removed", err, fix)
}
