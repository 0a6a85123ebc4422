package remove

import (
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/cluster"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/observed"
	"github.com/droverctl/drover/provision/internal/removal"
	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/plan"
)

// onLists reports whether a master leaves that every host has on a list of its own: then
// every host has to do with it. Of one that the inventory does not name only the cluster
// can tell that it is a master.
func (o Options) onLists(c *inventory.Cluster, known *observed.State) bool {
	named := func(h inventory.Host) bool { return o.has(h.Name) }
	member := func(m cluster.Member) bool { return m.Master && o.has(m.Name) }
	return c.API.Endpoint == "" &&
		(slices.ContainsFunc(c.KubeMasters, named) || known != nil && slices.ContainsFunc(known.Members, member))
}

// leavingMasters are the masters that are to go, by name.
func (r *removing) leavingMasters() []string {
	var names []string
	for _, n := range r.p.Leaving {
		if n.Master {
			names = append(names, n.Name)
		}
	}
	return names
}

// present is the inventory without who is to go, and without who is in the cluster only by
// its word, as it was removed or never made: what is done about some hosts makes no others.
func (r *removing) present() *inventory.Cluster {
	return r.in.Desired.Cluster.Without(func(h inventory.Host) bool {
		if h.Role == inventory.RoleMaster {
			return !slices.Contains(r.in.Observed.Masters, h.Name)
		}
		return !identity.HasNote(r.in.Observed.Probes[h.Name]) && r.p.Away[h.Name] == nil
	})
}

// lists are the lists of API servers that the hosts which stay have of their own. What is
// done besides all else waits for those that all else makes as well.
func (r *removing) lists() []plan.ID {
	if r.in.Cluster.API.Endpoint != "" || len(r.leavingMasters()) == 0 {
		return nil
	}
	var ids []plan.ID
	for _, h := range r.staying.Hosts() {
		if r.p.Away[h.Name] == nil {
			ids = append(ids, resource.UnitID(h.Name, manifests.HAProxyUnit))
		}
	}
	return ids
}

// mastersLeave finds what the masters that are to go are to etcd, and refuses what the
// others could not do without. Who does not answer goes first: it counts, and is no help.
func (r *removing) mastersLeave() error {
	names := r.leavingMasters()
	if len(names) == 0 {
		return nil
	}
	all := strings.Join(names, ", ")
	status, members := r.in.Observed.Etcd.Status, r.in.Observed.Etcd.Members
	if err := r.in.Observed.Etcd.Disputed; err != nil {
		return fmt.Errorf("%s cannot be removed: etcd's members are not agreed on, so none can be taken away: %w", all, err)
	}
	for i := range r.p.Leaving {
		if n := &r.p.Leaving[i]; n.Master {
			n.Member = n.EtcdMember(members)
		}
	}
	answers := func(n removal.Node) int {
		if n.Member != nil && slices.ContainsFunc(status.Members, func(m etcd.MemberStatus) bool { return m.ID == n.Member.ID && m.Answers() }) {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(r.p.Leaving, func(a, b removal.Node) int { return answers(a) - answers(b) })
	return r.refuseLeaving(all, status)
}

// refuseLeaving refuses to take masters away that are needed, and warns of what is left.
func (r *removing) refuseLeaving(all string, status etcd.Status) error {
	var ids []uint64
	for _, n := range r.p.Leaving {
		if n.Member != nil {
			ids = append(ids, n.Member.ID)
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
		return nobodyStays(all)
	case err != nil:
		return r.needed(all, status, err)
	}
	if left%2 == 0 && len(ids) > 0 {
		r.p.Warnings = append(r.p.Warnings, fmt.Sprintf("%d masters are left, of which %d may fail: an even number survives no more than one less", left, (left-1)/2))
	}
	// Without an API server there is no way to the rest of the removal, and to all else.
	if err := r.in.Observed.API.Serving; err != nil {
		return fmt.Errorf("%s cannot be removed: no other API server is ready: %w\n  fix: bring back one of those, for instance with `drover apply`", all, err)
	}
	return nil
}

// nobodyStays is the refusal to remove the last master.
func nobodyStays(all string) error {
	return fmt.Errorf("%s cannot be removed: no other master is left, and the cluster is what its etcd holds\n  fix: have another master join first, or end the whole cluster with `drover reset`", all)
}

// needed is the refusal of a removal that would cost the quorum.
func (r *removing) needed(all string, status etcd.Status, err error) error {
	var silent []string
	for _, m := range status.Members {
		if !m.Learner && !m.Answers() && !r.has(m.Name) {
			silent = append(silent, m.String())
		}
	}
	if trouble := status.Err(); trouble != nil {
		err = fmt.Errorf("%w (now %v)", err, trouble)
	}
	fix := "remove fewer at once"
	if len(silent) > 0 {
		fix = fmt.Sprintf("bring back who does not answer, or, if it is dead for good, remove that first: `drover node remove %s --unreachable`", strings.Join(silent, " "))
	}
	return fmt.Errorf("%s cannot be removed: %w\n  fix: %s", all, err, fix)
}
