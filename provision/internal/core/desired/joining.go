package desired

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/steps/etcdmembers"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// joiner returns the details of a master that joins an existing etcd cluster in this run. It returns nil if the
// master is a member already or part of a new cluster.
func (b *builder) joiner(name string) *cluster.Machine {
	if i := slices.IndexFunc(b.Joining, func(j cluster.Machine) bool { return j.Name == name }); i >= 0 {
		return &b.Joining[i]
	}
	return nil
}

// members returns the given hosts without the masters that have yet to join etcd.
func (b *builder) members(all []inventory.Host) []inventory.Host {
	return slices.DeleteFunc(slices.Clone(all), func(h inventory.Host) bool { return b.joiner(h.Name) != nil })
}

func learnerID(name string) plan.ID { return plan.NewID(plan.ClusterHost, "etcd-learner", name) }
func voteID(name string) plan.ID    { return plan.NewID(plan.ClusterHost, "etcd-vote", name) }

// quorumOfEtcd returns the ID of the step after which a master's API server can use etcd: the promotion of its
// member if the master is joining, or else the wait for etcd's quorum.
func (b *builder) quorumOfEtcd(h inventory.Host) plan.ID {
	if b.joiner(h.Name) != nil {
		return voteID(h.Name)
	}
	return resource.GateID(gateEtcd)
}

// joinEtcd adds the steps that join a master to etcd: first as a learner and, once it has caught up, as a voting
// member. Masters join one at a time.
//
// ready lists the prerequisites of the master's etcd unit. If the master replaces another machine, the old
// member is removed only after they are met, so that the new member can start right away.
func (b *builder) joinEtcd(h inventory.Host, j *cluster.Machine, ready []plan.ID) {
	if i := slices.IndexFunc(b.Joining, func(o cluster.Machine) bool { return o.Name == h.Name }); i > 0 {
		ready = append(ready, voteID(b.Joining[i-1].Name))
	}
	// j.Etcd is the etcd member of the machine that this master replaces, if any. The steps run in sequence: take
	// a snapshot (not stored on that machine), remove that machine, remove learners that never started, and add the
	// new learner.
	former := func(m etcd.Member) bool { return j.Etcd != nil && m.ID == j.Etcd.ID }
	first := b.add(etcdmembers.Snapshot(j.Name, b.Now, former, ready...)).ID
	for _, step := range removal.PreviousMaster(*j, h.Address, first) {
		first = b.add(step).ID
	}
	if j.Name == b.Joining[0].Name {
		for _, m := range b.StaleLearners {
			first = b.add(removeStaleLearner(m, first)).ID
		}
	}
	b.add(b.addLearner(h, j, first))
	b.add(b.promote(h, j))
}

// addLearner returns the step that adds a master to etcd as a learner, a member without a vote.
func (b *builder) addLearner(h inventory.Host, j *cluster.Machine, needs ...plan.ID) resource.Step {
	return resource.Step{
		ID: learnerID(h.Name), Needs: needs, Want: plan.State{"member": "known"},
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			m, err := etcdmembers.Member(ctx, seen, isNewMember(j, h))
			if m == nil || err != nil {
				return nil, err
			}
			return plan.State{"member": "known"}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			return etcdmembers.RetryUntilDone(ctx, w, "etcd to accept "+h.Name+" as a learner", etcdmembers.ChangeLimit, func(ctx context.Context, c *etcd.Client) error {
				_, err := c.AddLearner(ctx, manifests.EtcdPeerURL(h.Address))
				return err
			})
		},
	}
}

// promote makes a learner a voting member after it has caught up.
func (b *builder) promote(h inventory.Host, j *cluster.Machine) resource.Step {
	return resource.Step{
		ID: voteID(h.Name), Needs: []plan.ID{resource.UnitID(h.Name, manifests.EtcdUnit)}, Want: plan.State{"vote": "has one"},
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			m, err := etcdmembers.Member(ctx, seen, isNewMember(j, h))
			if m == nil || err != nil {
				return nil, err
			}
			if m.Learner || m.Name == "" {
				return plan.State{"vote": "has none yet"}, nil
			}
			return plan.State{"vote": "has one"}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			return etcdmembers.RetryUntilDone(ctx, w, "etcd on "+h.Name+" to catch up and get its vote", catchUpLimit, func(ctx context.Context, c *etcd.Client) error {
				members, err := c.Agreed(ctx)
				if err != nil {
					return err
				}
				i := slices.IndexFunc(members, isNewMember(j, h))
				if i < 0 {
					return wait.Permanent(fmt.Errorf("etcd no longer has a member at %s", manifests.EtcdPeerURL(h.Address)))
				}
				if err := c.Promote(ctx, members[i].ID); err != nil {
					return err
				}
				return w.Cluster.EtcdHealthyOn(ctx, h.Name)
			})
		},
		Explain: b.unit(h.Name, manifests.EtcdUnit),
	}
}

// catchUpLimit is how long a learner may take to receive the data, which can be gigabytes.
const catchUpLimit = 10 * time.Minute

// isNewMember returns a function that matches the new member at a host's address. The previous member may
// have the same address. A member that has not started has no name.
func isNewMember(j *cluster.Machine, h inventory.Host) func(etcd.Member) bool {
	return func(m etcd.Member) bool {
		return m.At(h.Address) && (j.Etcd == nil || m.ID != j.Etcd.ID)
	}
}

// joinOf returns the initial-cluster settings of a joining member. They must list exactly the current members, or
// etcd refuses to start.
func (b *builder) joinOf(ctx context.Context, w resource.Env, h inventory.Host, j *cluster.Machine) (manifests.EtcdJoin, error) {
	join := manifests.EtcdJoin{Token: b.etcdToken(), Members: map[string]netip.Addr{}}
	members, err := w.Cluster.EtcdQuorumMembers(ctx)
	if err != nil {
		return join, err
	}
	for _, m := range members {
		name := m.Name
		switch {
		case isNewMember(j, h)(m):
			name = h.Name
		case name == "":
			return join, fmt.Errorf("etcd has a member %s that never started and is not in this inventory. Remove it first: etcdctl member remove %016x", m, m.ID)
		}
		if len(m.PeerURLs) != 1 {
			return join, fmt.Errorf("etcd's member %s has the peer URLs %q, but drover only supports members with one", name, m.PeerURLs)
		}
		if join.Members[name] = m.Address(); !join.Members[name].IsValid() {
			return join, fmt.Errorf("etcd's member %s has the peer URL %q, which has no IP address", name, m.PeerURLs[0])
		}
	}
	if _, known := join.Members[h.Name]; !known {
		return join, fmt.Errorf("etcd no longer has a member at %s", manifests.EtcdPeerURL(h.Address))
	}
	return join, nil
}
