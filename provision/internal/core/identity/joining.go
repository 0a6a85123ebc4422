package identity

import (
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// Members reports whether all reachable masters are already members, so that none has to join. A member is
// listed in known, the names of etcd's members, and has a note: the membership file written when a host joins.
func Members(c *inventory.Cluster, seen map[string]probe.Snapshot, known []string) bool {
	for _, m := range c.KubeMasters {
		snap, reached := seen[m.Name]
		if reached && (!HasNote(snap) || !slices.Contains(known, m.Name)) {
			return false
		}
	}
	return true
}

// EmptyMasters returns the reachable masters that have neither a note nor etcd data. Only etcd knows
// whether such a master is new or has lost its disk.
func EmptyMasters(c *inventory.Cluster, seen map[string]probe.Snapshot) (names []string) {
	for _, m := range c.KubeMasters {
		if snap, reached := seen[m.Name]; reached && empty(snap) {
			names = append(names, m.Name)
		}
	}
	return names
}

// Joining returns the masters that have to join etcd, in order, each as the cluster knows it until then: by name only,
// or with the etcd member of the machine that it replaces. Replacements come first, because their dead members still
// count for the quorum. members are those that etcd's quorum confirms; replaced reports whether the operator asked to
// replace a master.
func Joining(c *inventory.Cluster, seen map[string]probe.Snapshot, members []etcd.Member, replaced func(name string) bool) ([]cluster.Machine, error) {
	var out, first []cluster.Machine
	var problems diag.Problems
	for _, h := range c.KubeMasters {
		snap, reached := seen[h.Name]
		if !reached {
			continue
		}
		j, p := joining(h, snap, members, replaced(h.Name))
		switch {
		case p != nil:
			p.Host, p.At = h.Name, h.Where.At("address").Ptr()
			problems = append(problems, *p)
		case j != nil && j.Etcd != nil:
			first = append(first, *j)
		case j != nil:
			out = append(out, *j)
		}
	}
	c.Quote(problems)
	return append(first, out...), problems.Err()
}

// StaleLearners returns the learners that never started and have no master's address. An interrupted run
// added them, and the machine has since been dropped from the inventory or moved. They hold no data, and
// etcd accepts only one learner at a time.
func StaleLearners(c *inventory.Cluster, members []etcd.Member) []etcd.Member {
	return slices.DeleteFunc(slices.Clone(members), func(m etcd.Member) bool {
		at := func(h inventory.Host) bool { return m.At(h.Address) }
		return !m.Learner || m.Name != "" || slices.ContainsFunc(c.KubeMasters, at)
	})
}

// joining returns how one master joins, or nil if it is a member. replaced means that the operator asked to replace
// it. at and named are the indexes of the etcd members with its address and its name, or -1.
func joining(h inventory.Host, snap probe.Snapshot, members []etcd.Member, replaced bool) (*cluster.Machine, *diag.Problem) {
	at := slices.IndexFunc(members, func(m etcd.Member) bool { return m.At(h.Address) })
	named := slices.IndexFunc(members, func(m etcd.Member) bool { return m.Name == h.Name })
	data := HasEtcdData(snap)
	noted := HasNote(snap)
	switch {
	case data && at < 0 && named < 0:
		return nil, &diag.Problem{
			Code:    "etcd-data-left",
			Summary: fmt.Sprintf("%s holds the data of an etcd, and is no member of the cluster's", h.Name),
			Detail:  fmt.Sprintf("It was a member and was removed, or it belongs to another cluster. Started on %s, it would be an etcd of its own.", manifests.EtcdDataDir),
			Fix: fmt.Sprintf("if that data can go, run `drover reset %s`; then delete its block if it was removed, "+
				"or apply again to have it join", h.Name),
		}
	case !data && named >= 0 && replaced:
		return former(h, snap, members[named], noted)
	// An empty machine has a member's name, but was not meant to replace it.
	case !data && named >= 0 && !noted: // the function Replaced misses this if its member list was stale
		p := emptyMemberProblem(h)
		p.Code = machineReplaced
		return nil, p
	case !data && named >= 0:
		return nil, nil // it has the member's note; the missing data is reported elsewhere
	case at >= 0 && members[at].Name != "" && !members[at].Learner: // a voting member that has started
		return nil, nil
	}
	return &cluster.Machine{Name: h.Name, Master: true}, nil
}

// former returns the previous machine of h, whose etcd member is m. It returns a problem if the new machine
// has a note (noted) or kubelet credentials, because no earlier state is reused.
func former(h inventory.Host, snap probe.Snapshot, m etcd.Member, noted bool) (*cluster.Machine, *diag.Problem) {
	joined := HasKubeletCert(snap)
	if !noted && !joined {
		return &cluster.Machine{Name: h.Name, Master: true, Etcd: &m}, nil
	}
	what := "says that it is a member of the cluster"
	if !noted {
		what = holdsCredentials
	}
	return nil, notEmpty(h, what,
		fmt.Sprintf("run `drover reset %s`, which takes its etcd out of the cluster as well, and `drover node replace %[1]s` again", h.Name))
}
