package etcdmembers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// This file has the plan steps that change etcd's membership when masters join or leave: taking a snapshot first,
// moving the leadership, and removing a member.

// ChangeLimit is how long to retry a membership change. etcd refuses one until its members have been
// connected for some seconds.
const ChangeLimit = time.Minute

// SnapshotID returns the ID of the snapshot that is taken before a master joins or leaves.
func SnapshotID(master string) plan.ID {
	return plan.NewID(plan.ClusterHost, "etcd-snapshot", "before "+master)
}

// Snapshot returns the step that takes an etcd snapshot before a membership change. "before" names the master that
// joins or leaves. Members for which "but" returns true do not store the snapshot, because they are about to be
// removed. needs are the steps that must be done first.
func Snapshot(before string, now func() time.Time, but func(etcd.Member) bool, needs ...plan.ID) resource.Step {
	return resource.Once(SnapshotID(before), nil, plan.State{"snapshot": "verified"}, needs, func(ctx context.Context, w resource.Env) error {
		t, err := take(ctx, w.Cluster, w.Host, now, but)
		if err == nil {
			w.AddNote("a snapshot of etcd was saved on " + t.String())
		}
		return err
	})
}

// take takes a snapshot of etcd on one of the masters. Masters without a connection are skipped. It fails unless the
// members that stay are known to agree, which stops the change that would follow.
func take(ctx context.Context, access *cluster.Client, reached func(string) (host.Writer, error), now func() time.Time, but func(etcd.Member) bool) (snapshot.Taken, error) {
	s, err := access.EtcdStatus(ctx)
	if err != nil {
		return snapshot.Taken{}, err
	}
	members := access.CompareEtcd(ctx, s)
	staying := voters(s, but)
	if !members.Confirms(staying) && !members.Differs() { // a busy member may miss one read
		members = access.CompareEtcd(ctx, s)
	}
	if !members.Confirms(staying) {
		return snapshot.Taken{}, diag.WithFix(errors.New(members.String()), "do what `drover status` says; if all is well, run this command again")
	}
	var connected []host.Writer
	for _, name := range staying {
		if master, err := reached(name); err == nil {
			connected = append(connected, master)
		}
	}
	return snapshot.TakeOnAny(ctx, connected, now, members)
}

// voters returns the masters whose etcd member votes and answers, except those for which "but" returns true. The
// leader comes last, because it has the most work.
func voters(s etcd.Status, but func(etcd.Member) bool) []string {
	var names, last []string
	for _, m := range s.Members {
		switch {
		case m.Learner || !m.Answers() || but(m.Member):
		case m.Leader:
			last = append(last, m.Name)
		default:
			names = append(names, m.Name)
		}
	}
	return append(names, last...)
}

// Removal describes the removal of an etcd member. Its methods return the steps.
type Removal struct {
	ID     plan.ID // of the step that Gone returns
	Member etcd.Member
	What   string // describes the member in the plan
	// NotLeaders are members that must not become the leader, because they are removed too.
	NotLeaders []uint64
	// Serial names the group of steps that run one at a time; see plan.Item.Serial.
	Serial string
}

// Gone returns the step that removes the member. If the member is the leader, leadership is transferred first.
func (r Removal) Gone(needs ...plan.ID) resource.Step {
	return resource.Step{
		ID: r.ID, Needs: needs, Serial: r.Serial,
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			there := plan.State{"member": r.What}
			m, err := Member(ctx, seen, func(m etcd.Member) bool { return m.ID == r.Member.ID })
			switch {
			case errors.Is(err, cluster.ErrNoCluster): // the cluster does not answer now, but the member existed before
				return there, nil
			case m == nil || err != nil:
				return nil, err
			}
			return there, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			return RetryUntilDone(ctx, w, "etcd to be without "+r.Member.String(), ChangeLimit, func(ctx context.Context, c *etcd.Client) error {
				if err := c.MoveLeader(ctx, r.Member.ID, r.NotLeaders...); err != nil {
					return err
				}
				return c.Remove(ctx, r.Member.ID)
			})
		},
	}
}

// MoveLeader returns the step that moves the leadership away from the member, which runs on the master "name".
// Stopping a leader instead would cause an election, which takes seconds.
func (r Removal) MoveLeader(name string, needs ...plan.ID) resource.Step {
	return resource.Step{
		ID: plan.NewID(plan.ClusterHost, "etcd-lead", name), Needs: needs, Serial: r.Serial, Want: plan.State{"leads": "no"},
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			client, err := seen.Cluster.Etcd()
			if err != nil {
				return nil, err
			}
			defer client.Close()
			s, err := client.Status(ctx)
			if err != nil {
				return nil, err
			}
			leads := slices.ContainsFunc(s.Members, func(m etcd.MemberStatus) bool { return m.ID == r.Member.ID && m.Leader })
			return plan.State{"leads": map[bool]string{true: "yes", false: "no"}[leads]}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			return RetryUntilDone(ctx, w, "another etcd than that of "+name+" to lead", ChangeLimit, func(ctx context.Context, c *etcd.Client) error {
				return c.MoveLeader(ctx, r.Member.ID, r.NotLeaders...)
			})
		},
	}
}

// RetryUntilDone retries a change of etcd's membership until it succeeds.
func RetryUntilDone(ctx context.Context, w resource.Env, what string, limit time.Duration, do func(context.Context, *etcd.Client) error) error {
	client, err := w.Cluster.Etcd()
	if err != nil {
		return err
	}
	defer client.Close()
	return wait.For(ctx, wait.Condition{
		What: what, Limit: limit, Check: func(ctx context.Context) error { return do(ctx, client) },
	}, w.Waiting)
}

// Member returns the first etcd member for which "meant" returns true, or nil. The member list is confirmed by a
// quorum.
func Member(ctx context.Context, seen resource.Observation, meant func(etcd.Member) bool) (*etcd.Member, error) {
	members, err := seen.Cluster.EtcdQuorumMembers(ctx)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(members, meant); i >= 0 {
		return &members[i], nil
	}
	return nil, nil
}

// RemovalID returns the ID of the removal of a member.
func RemovalID(name string, id uint64) plan.ID {
	return plan.NewID(plan.ClusterHost, "etcd-member", fmt.Sprintf("%s %016x", name, id))
}
