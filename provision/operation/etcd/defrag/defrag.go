package defrag

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/assess/etcdquota"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/operation"
)

// Operation implements `drover etcd defrag`. Each run takes all steps, also after one that was killed: what a
// compaction frees cannot be seen before it, and a step that is repeated does no harm.
type Operation struct{}

// Select returns the masters.
func (Operation) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	return observed.Selection{Hosts: c.KubeMasters}
}

// Assess does not ask for the API: it may be down because etcd is full.
func (Operation) Assess(r assess.Request) (assess.Result, error) { return assess.AsItIs(r) }

// defragmenting plans a defragmentation.
type defragmenting struct{ etcd observed.Etcd }

// Observe reads the status of etcd's members.
func (Operation) Observe(ctx context.Context, r *observed.Reader, _ *observed.State) (operation.Planner, error) {
	return defragmenting{r.EtcdStatus(ctx)}, nil
}

// Plan returns the compaction, a defragmentation of each voting member that answers, the leader last, and the clearing
// of the alarm. It refuses if a member is corrupt, or if the quorum needs a member that could otherwise be spared.
func (d defragmenting) Plan(in operation.Input) (*operation.Proposal, error) {
	if err := cmp.Or(in.Observed.Err, in.Observed.KeysErr); err != nil {
		return nil, err
	}
	if err := in.Observed.RequireCluster(); err != nil {
		return nil, err
	}
	s := d.etcd.Status
	if err := cmp.Or(intact(s), withQuorum(d.etcd.Disputed)); err != nil {
		return nil, err
	}
	p := &operation.Proposal{Checks: operation.NoChecks(), Heeds: []string{etcdquota.AlarmWithFix}}
	var members []etcd.MemberStatus
	for _, m := range s.Members {
		_, probed := in.Observed.Probes[m.Name]
		switch {
		case m.Learner || !m.Answers():
			p.Warnings = append(p.Warnings, fmt.Sprintf("the member %s is left out, as it %s. If it is full, it raises the alarm again: then repeat this command",
				m, cmp.Or(m.Trouble(), "is a learner")))
		case !probed:
			return nil, diag.WithFix(fmt.Errorf("nothing is defragmented while the free disk space of %s cannot be read", m),
				"make it reachable over SSH, as a master of the inventory")
		default:
			if err := s.CanStop(m.Name); err != nil {
				return nil, diag.WithFix(fmt.Errorf("%s cannot be defragmented, as it answers no request meanwhile: %w", m, err),
					"bring the other members back; one that an interrupted run left defragmenting answers again by itself")
			}
			members = append(members, m)
		}
	}
	if i := slices.IndexFunc(members, func(m etcd.MemberStatus) bool { return m.Leader }); i >= 0 {
		members = slices.Concat(members[:i], members[i+1:], members[i:i+1])
	}
	last := compact(members)
	p.Add(last)
	for i, m := range members {
		last = defragment(m, i == len(members)-1, last.ID)
		p.Add(last)
	}
	p.Add(allowWrites(s, last.ID))
	return p, nil
}

// intact returns an error if a member raises CORRUPT.
func intact(s etcd.Status) error {
	if m, raised := s.Raising(etcd.Corrupt); raised {
		return diag.WithFix(fmt.Errorf("%s raises CORRUPT: its data differ from those of the other members, which a defragmentation does not mend", m),
			"see `drover help recovery`")
	}
	return nil
}

// withQuorum explains why no quorum has confirmed the members. It returns nil for nil.
func withQuorum(disputed error) error {
	if disputed == nil {
		return nil
	}
	return diag.WithFix(fmt.Errorf("nothing is defragmented without etcd's quorum: %w", disputed),
		"`drover status` tells why; a member that an interrupted run left defragmenting answers again by itself")
}
