package removal

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// This file has the steps that take a node out of service: cordon, exclude and drain. In a resource.Step, ReadState
// returns the current state, and Perform runs if that differs from Want, after the steps in Needs.

// IfStuck says what happens to a node that cannot be drained.
type IfStuck string

// The values of IfStuck: the node stays cordoned, or becomes schedulable again.
const (
	LeftCordoned    IfStuck = "cordoned"
	LeftSchedulable IfStuck = "schedulable"
)

// Drain has the options for draining nodes.
type Drain struct {
	kube.Drain
	Limit   time.Duration // timeout of the eviction, and again of the wait for Settle
	IfStuck IfStuck
	// Settle waits until the evicted pods are ready elsewhere before the next node is drained.
	Settle bool
	// Balanced has the BIG-IPs that serve Services: the node's members there are drained before its pods are evicted.
	// The operation sets it. With SkipBigIPWait, the eviction does not wait for that.
	Balanced      []lbconfig.Device
	SkipBigIPWait bool
}

// Check returns the reasons not to drain the nodes that are already known before the drain starts. Each names the flag
// that overrides it.
func (d Drain) Check(load kube.Load, nodes ...string) diag.Problems {
	var out diag.Problems
	if !d.DisableEviction {
		for _, text := range load.Blocked(nodes...) {
			out = append(out, diag.Problem{Summary: text, Override: "--disable-eviction"})
		}
	}
	return append(out, d.Problems(load.Evicted(nodes...))...)
}

// id returns the ID of a step that acts on a node through the Kubernetes API rather than on its host.
func id(kind, node string) plan.ID { return plan.NewID(plan.ClusterHost, kind, node) }

// Cordon cordons a node, or uncordons it.
func Cordon(node string, yes bool, needs ...plan.ID) resource.Step {
	words := map[bool]string{true: "no", false: "yes"}
	return resource.Step{
		ID: id("cordon", node), Needs: needs, Want: plan.State{"schedulable": words[yes]},
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			state, err := seen.Cluster.NodeState(ctx, node)
			if err != nil {
				return nil, err
			}
			if state.CordonedFor == kube.Upgrade {
				return plan.State{"schedulable": "not until it is upgraded"}, nil
			}
			return plan.State{"schedulable": words[state.Cordoned]}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			api, err := w.Cluster.API(ctx)
			if err != nil {
				return err
			}
			return api.Cordon(ctx, node, yes)
		},
	}
}

// cordonToRemove cordons a node and marks it as being removed.
func cordonToRemove(node string, needs ...plan.ID) resource.Step {
	s := Cordon(node, true, needs...)
	s.Perform = func(ctx context.Context, w resource.Env, _ plan.Change) error {
		api, err := w.Cluster.API(ctx)
		if err != nil {
			return err
		}
		return api.CordonToRemove(ctx, node)
	}
	return s
}

// announceDelay is how long Calico may take to withdraw an excluded node's routes from its BGP peers. drover waits this
// long if it cannot read a BIG-IP's routes. If the host were reset earlier, the BIG-IP would keep the routes until BGP
// graceful restart times out.
const announceDelay = 10 * time.Second

// Exclude labels a node so that Calico stops announcing Service addresses from it over BGP. blind means that there are
// BIG-IPs whose routes drover cannot read; the step then waits for announceDelay.
func Exclude(node string, blind bool, needs ...plan.ID) resource.Step {
	return resource.Step{
		ID: id("exclude", node), Needs: needs, Want: plan.State{"announces services": "no"},
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			state, err := seen.Cluster.NodeState(ctx, node)
			if err != nil {
				return nil, err
			}
			return plan.State{"announces services": map[bool]string{true: "no", false: "yes"}[state.Excluded]}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			api, err := w.Cluster.API(ctx)
			if err != nil {
				return err
			}
			if err := api.Exclude(ctx, node); err != nil || !blind {
				return err
			}
			announced := time.NewTimer(announceDelay)
			defer announced.Stop()
			select {
			case <-announced.C:
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		},
	}
}

// Include reverts Exclude after an interrupted removal. It leaves the label alone if drover did not set it.
func Include(node string) resource.Step {
	return resource.Step{
		ID: id("include", node), Want: plan.State{"kept from services by drover": "no"},
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			api, err := seen.Cluster.API(ctx)
			if err != nil {
				return nil, err
			}
			by, err := api.ExcludedByDrover(ctx, node)
			if err != nil {
				return nil, err
			}
			return plan.State{"kept from services by drover": map[bool]string{true: "yes", false: "no"}[by]}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			api, err := w.Cluster.API(ctx)
			if err != nil {
				return err
			}
			return api.Include(ctx, node)
		},
	}
}

// drainID returns the ID of a drain.
func drainID(node string) plan.ID { return id("drain", node) }

// Drained returns the step that evicts the pods of a node. Only one drain runs at a time. The plan lists the pods, so
// that the operator approves them. If the node is dead, its pods are deleted instead. A node is dead if it sends no
// heartbeats and the check lives finds nothing running on its machine.
func Drained(node string, lives LivenessCheck, d Drain, needs ...plan.ID) resource.Step {
	want := plan.State{"pods": "none"}
	if len(d.Balanced) > 0 {
		want[membersKey] = membersDrained
	}
	return resource.Step{
		ID: drainID(node), Needs: needs, Want: want, Condition: true, Serial: "drain",
		OnlyWaits: true, // it mostly waits, and can be stopped at any time
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			api, err := seen.Cluster.API(ctx)
			if err != nil {
				return nil, err
			}
			pods, err := api.Leaving(ctx, node)
			if err != nil {
				return nil, err
			}
			state, err := api.NodeState(ctx, node)
			if err != nil {
				return nil, err
			}
			have := drainState(pods, state)
			if len(d.Balanced) > 0 {
				have[membersKey], err = d.membersState(ctx, seen.Cluster, state, len(pods) > 0)
			}
			return have, err
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			err := d.perform(ctx, w, node, checkLiveness(w, node, lives))
			if err == nil {
				return nil
			}
			return drainError(context.WithoutCancel(ctx), w.Cluster, node, d.IfStuck, err)
		},
	}
}

// drainState returns the pods to evict. A node that is not cordoned does not count as drained,
// because pods may be scheduled on it before the plan is approved.
func drainState(pods []corev1.Pod, state kube.NodeState) plan.State {
	switch {
	case len(pods) > 0:
		return plan.State{"pods": names(pods)}
	case !state.Cordoned:
		return plan.State{"pods": "none, but new pods can still be scheduled"}
	}
	return plan.State{"pods": "none"}
}

// requireDrained checks that no pods are on a node before its host is reset. Pods may have been scheduled
// after the drain, by a scheduler that had not seen the cordon yet or by setting the node name.
func requireDrained(ctx context.Context, access *cluster.Client, node string) error {
	api, err := access.API(ctx)
	if err != nil {
		return err
	}
	pods, err := api.Leaving(ctx, node)
	if err == nil && len(pods) > 0 {
		err = fmt.Errorf("the host was not reset, because these pods started on %s after it was drained: %s. Run the same command again to drain them", node, names(pods))
	}
	return err
}

// perform drains a node and, with d.Settle, waits for the replacement pods. life checks whether the node is alive.
func (d Drain) perform(ctx context.Context, w resource.Env, node string, life func(context.Context) (liveness, error)) error {
	if err := d.drainMembers(ctx, w, node); err != nil {
		return err
	}
	api, err := w.Cluster.API(ctx)
	if err != nil {
		return err
	}
	pods, err := api.Leaving(ctx, node)
	if err != nil {
		return err
	}
	how, why := d.Drain, ""
	if len(pods) > 0 {
		// Decided once, before the eviction: a node that fails during the drain does not count as
		// dead.
		if how.Dead, why, err = isDead(ctx, node, life, w.Waiting); err != nil {
			return err
		}
	}
	if len(pods) > 0 && !how.Dead && !how.DisableEviction {
		if err := d.awaitControllers(ctx, w, node); err != nil {
			return err
		}
	}
	before, err := api.ReadyReplicas(ctx, node)
	if err != nil {
		return err
	}
	err = wait.For(ctx, wait.Condition{
		What: "the pods on " + node + " to go", Limit: d.Limit, Given: true, Every: time.Second, Obstacle: w.NoWrites,
		Check: w.Cluster.WithAPI(func(ctx context.Context, api *kube.Client) error {
			err = api.Drain(ctx, node, how)
			if held := (*kube.DrainBlockedError)(nil); errors.As(err, &held) {
				return wait.Permanent(err)
			}
			return err
		}),
	}, w.Waiting)
	// If the node sends no heartbeats but did not count as dead, add the reason: it may explain the stuck drain.
	if err != nil && why != "" && why != heartbeats {
		return fmt.Errorf("%w; %s", err, why)
	}
	if err != nil || !d.Settle {
		return err
	}
	return wait.For(ctx, wait.Condition{
		What: "the pods that were moved off " + node + " to be ready elsewhere", Limit: d.Limit, Given: true, Every: time.Second, Obstacle: w.NoWrites,
		Check: w.Cluster.WithAPI(func(ctx context.Context, api *kube.Client) error {
			return api.ReplicasRestored(ctx, before)
		}),
	}, w.Waiting)
}

// maxListed is how many pods a plan lists.
const maxListed = 8

func names(pods []corev1.Pod) string {
	var all []string
	for _, p := range pods {
		all = append(all, p.Namespace+"/"+p.Name)
	}
	return listing.Short(all, maxListed)
}
