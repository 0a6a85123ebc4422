package removal

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/steps/etcdmembers"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/plan"
)

// This file has the additional steps that the removal of a master needs. in.Nodes lists all nodes that the run removes,
// and needs lists the steps that a new step must wait for.

// members returns the IDs of the etcd members that are removed.
func (in Inputs) members() []uint64 {
	var ids []uint64
	for _, n := range in.Nodes {
		if n.Etcd != nil {
			ids = append(ids, n.Etcd.ID)
		}
	}
	return ids
}

// Snapshot returns the step that takes an etcd snapshot before a master is removed. A remaining master stores it.
func (in Inputs) Snapshot(n Node, needs ...plan.ID) resource.Step {
	going := in.members()
	return etcdmembers.Snapshot(n.Name, in.Now, func(m etcd.Member) bool { return slices.Contains(going, m.ID) }, needs...)
}

// LeaveEtcd adds the steps that transfer leadership away from a master's etcd member and remove the member.
// The master's API server must have stopped before, because it needs a running etcd while it shuts down.
// what describes the member in the plan. The result is needs with the new steps appended.
func (in Inputs) LeaveEtcd(n Node, what string, add func(resource.Resource) plan.ID, needs []plan.ID) []plan.ID {
	if n.Etcd == nil {
		return needs
	}
	r := etcdmembers.Removal{
		ID: etcdmembers.RemovalID(n.Name, n.Etcd.ID), Member: *n.Etcd, What: what, NotLeaders: in.members(),
		Serial: "etcd", // shared with etcd's units, so that no etcd restarts while the members change
	}
	if !n.Etcd.Learner { // a learner cannot be the leader
		needs = append(needs, add(r.MoveLeader(n.Name, needs...)))
	}
	return append(needs, add(r.Gone(needs...)))
}

// redundancyLimit is how long to retry the check whether the other masters suffice. A single check can
// fail because of an election or a busy host.
const redundancyLimit = 15 * time.Second

// checkRedundancy checks that the cluster survives without n: etcd keeps its quorum, and another master's API server
// can take over. This repeats a check from the start of the run, because draining may have taken long and other masters
// may have failed since.
func (in Inputs) checkRedundancy(ctx context.Context, w resource.Env, n Node) error {
	var first []uint64 // the members that are removed up to this one
	for _, o := range in.Nodes {
		if o.Etcd != nil {
			first = append(first, o.Etcd.ID)
		}
		if o.Name == n.Name {
			break
		}
	}
	var others []string
	for _, m := range w.Cluster.Masters {
		if !slices.ContainsFunc(in.Nodes, func(o Node) bool { return o.Name == m.Name }) {
			others = append(others, m.Name)
		}
	}
	var why error // the last error before the time limit, which cancels a check
	return etcdmembers.RetryUntilDone(ctx, w, "the other masters to be healthy without "+n.Name, redundancyLimit, func(ctx context.Context, c *etcd.Client) error {
		s, err := c.Status(ctx)
		if err == nil {
			err = s.RemovingEach(first...)
		}
		if err == nil {
			err = w.Cluster.CanStopAPIServer(ctx, n.Name, others)
		}
		if err == nil || why == nil || ctx.Err() == nil {
			why = err
		}
		return why
	})
}

// checkRedundancyAfter adds checkRedundancy to the end of a step.
func (in Inputs) checkRedundancyAfter(s resource.Step, n Node) resource.Step {
	perform := s.Perform
	s.Perform = func(ctx context.Context, w resource.Env, c plan.Change) error {
		if err := perform(ctx, w, c); err != nil {
			return err
		}
		return in.checkRedundancy(ctx, w, n)
	}
	return s
}

// stopLimit is how long API servers may take to stop. They continue to serve for some time, and
// running requests may take a minute.
const stopLimit = 3 * time.Minute

// ControlPlaneStopped stops the control plane of a master, except etcd. It only stops units that drover
// started.
func (in Inputs) ControlPlaneStopped(n Node, needs ...plan.ID) resource.Step {
	units := []string{manifests.APIServerUnit, manifests.ControllerManagerUnit, manifests.SchedulerUnit}
	// etcd must still run, because an API server without etcd takes over a minute to stop.
	return in.stopped(n, "control-plane", "API server", units, needs)
}

// ControllerStopped returns the step that stops drover's controller on a master.
func (in Inputs) ControllerStopped(n Node) resource.Step {
	return in.stopped(n, "controller", "controller", []string{manifests.ControllerUnit}, nil)
}

// stopped returns the step of this kind that stops units on a master. what names them in errors.
func (in Inputs) stopped(n Node, kind, what string, units []string, needs []plan.ID) resource.Step {
	return resource.Step{
		ID: plan.NewID(n.Name, kind, "stopped"), Needs: slices.Clone(needs), Want: plan.State{"runs": "no"},
		ReadState: func(ctx context.Context, _ resource.Observation) (plan.State, error) {
			h := in.Host(n.Name)
			if h == nil {
				return nil, fmt.Errorf("no connection to %s", n.Name)
			}
			running, err := host.QuerySection(ctx, h, "check whether its "+what+" is running", controlPlaneCommand("look", units), marker, "running")
			if err != nil {
				return nil, err
			}
			if words := strings.Fields(running.Args); len(words) > 0 {
				return plan.State{"runs": strings.Join(words, ", ")}, nil
			}
			return plan.State{"runs": "no"}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			h, err := w.Host(n.Name)
			if err != nil {
				return err
			}
			stop := controlPlaneCommand("stop", units)
			stop.Limit = stopLimit
			_, err = h.Run(ctx, stop)
			return err
		},
	}
}

// controlPlaneCommand returns the command that stops units of a master ("stop") or lists those that run ("look").
func controlPlaneCommand(verb string, units []string) host.Cmd {
	return host.Shell("drover-retire", controlPlaneScript, append([]string{verb, resource.StartedDir}, units...)...)
}

// controlPlaneScript takes the verb, the directory in which drover records the units that it started, and the units. It
// skips units without such a record. A unit whose start waits for another has a job, and counts as running.
//
//go:embed retire.sh
var controlPlaneScript host.Code

// EtcdMember returns the etcd member of a master, or nil. A member that never started has no name and is
// found by its address.
func (n Node) EtcdMember(members []etcd.Member) *etcd.Member {
	for _, m := range members {
		if m.Name == n.Name || m.Name == "" && m.At(n.Address) {
			return &m
		}
	}
	return nil
}
