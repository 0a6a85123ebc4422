package engine

import (
	"context"
	"fmt"
	"time"

	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// observeLimit is how long to retry the observation of the cluster after a change. On a slow
// disk, etcd and the API servers can be unready for seconds.
const observeLimit = 30 * time.Second

// observeAgain reads a resource's state after a change, so that the change can be verified. Reads of resources in
// the API or etcd (whose host is plan.ClusterHost) are retried for up to observeLimit. Reads of a host are not
// retried. r.work outlasts a stop of the run by a grace period.
func (r *run) observeAgain(res resource.Resource, id plan.ID, waiting func(string)) (have plan.State, err error) {
	if id.Host() != plan.ClusterHost {
		return r.observe(r.work, res, id)
	}
	err = wait.For(r.work, wait.Condition{
		What: "the cluster to report the result", Limit: observeLimit,
		Check: func(ctx context.Context) (err error) {
			have, err = r.observe(ctx, res, id)
			return err
		},
	}, waiting)
	return have, err
}

// inlineProbe returns a script that reads the host's state and can be appended to the last command of a change,
// which saves an SSH round trip. It returns nil if there is no such script.
func (e Engine) inlineProbe(host string, scope probe.Scope) *resource.InlineProbe {
	if host == plan.ClusterHost || e.ProbeScript == nil {
		return nil
	}
	script := e.ProbeScript(host, scope)
	if script == "" {
		return nil
	}
	return &resource.InlineProbe{Script: script}
}

// probeOutput parses the output of the appended probe. If it is missing or truncated, the host must be
// probed again.
func probeOutput(host string, g *resource.InlineProbe) (probe.Snapshot, bool) {
	if g == nil || g.Output == nil {
		return probe.Snapshot{}, false
	}
	snap, err := probe.Read(host, g.Output)
	return snap, err == nil
}

func unreadableState(err error) error {
	return fmt.Errorf("it was changed, but its new state could not be read: %w", err)
}

// verify returns an error if have, the state after the change c, is not as wanted. err is the error from reading
// that state.
func verify(c plan.Change, have plan.State, err error) error {
	if err != nil {
		return unreadableState(err)
	}
	if !have.Equal(c.Want) {
		// Plan this one item again, only to get a description of the difference.
		again, err := plan.Diff("", []plan.Item{{ID: c.ID, Want: c.Want}}, map[plan.ID]plan.State{c.ID: have})
		if err != nil {
			return err
		}
		return fmt.Errorf("it was changed, but is still not as wanted: %s", again.Changes[0].Reason)
	}
	return nil
}

// observe reads the current state of a resource from its host or from the cluster.
func (e Engine) observe(ctx context.Context, res resource.Resource, id plan.ID) (plan.State, error) {
	seen := resource.Observation{Cluster: e.Env.Cluster}
	if name := id.Host(); name != plan.ClusterHost {
		snap, err := e.Look(ctx, name, res.Scope())
		if err != nil {
			return nil, err
		}
		seen.Hosts = map[string]probe.Snapshot{name: snap}
	}
	return res.Observe(ctx, seen)
}
