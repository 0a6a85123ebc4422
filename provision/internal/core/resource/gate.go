package resource

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// Gate is a condition that the cluster must meet before dependent changes start: an etcd quorum, an
// API that answers, nodes that are Ready. It changes nothing.
type Gate struct {
	Name  string        // identifies the gate in a plan
	What  string        // describes the condition in messages: "waiting for <What>"
	Limit time.Duration // how long to wait
	Needs []plan.ID
	// Again lists dependencies whose change forces a new wait, even if the condition was met when the plan was
	// made. Otherwise a gate that is already met only orders the changes before and after it.
	Again []plan.ID
	// Check returns nil if the condition is met, and otherwise the reason why not.
	Check func(ctx context.Context, c *cluster.Client) error
	// Anew returns the check to use if the cluster could not be observed when the plan was made. An API server that
	// has just come back may report outdated state, which Check could accept. Anew is called once per wait. If it
	// is nil, Check is used.
	Anew func() func(ctx context.Context, c *cluster.Client) error
	// Reported means that kubelets and controllers report the condition by writes to the API.
	Reported bool
	// Pullers are the hosts whose images the condition needs. The wait goes on while they pull.
	Pullers []string
	// Done counts the work that is done. The wait also goes on while that grows. It may be nil.
	Done func(ctx context.Context, c *cluster.Client) int64
	// Explain returns details when the condition is not met. It may be nil.
	Explain func(ctx context.Context, w Env) string
}

// GateID returns the ID of a gate.
func GateID(name string) plan.ID { return plan.NewID(plan.ClusterHost, "ready", name) }

// Item returns the plan item, whose wanted state is that the condition is met.
func (g Gate) Item() plan.Item {
	return plan.Item{ID: GateID(g.Name), Needs: g.Needs, Reflects: g.Again, Want: plan.State{"met": "yes"}, Condition: true}
}

// Scope is empty: a gate reads nothing on a host.
func (g Gate) Scope() probe.Scope { return probe.Scope{} }

// checkLimit limits one check of a condition.
const checkLimit = 15 * time.Second

// Observe returns whether the condition is met, and if not, why.
func (g Gate) Observe(ctx context.Context, seen Observation) (plan.State, error) {
	ctx, cancel := wait.WithTimeout(ctx, checkLimit)
	defer cancel()
	err := g.Check(ctx, seen.Cluster)
	switch {
	case errors.Is(err, cluster.ErrNoCluster):
		return plan.Unknown(), nil
	case err != nil:
		return plan.State{"met": err.Error()}, nil //nolint:nilerr // the reason is the state
	}
	return plan.State{"met": "yes"}, nil
}

// Apply waits until the condition is met.
func (g Gate) Apply(ctx context.Context, w Env, c plan.Change) error {
	check := g.Check
	if g.Anew != nil && c.Action == plan.Look { // Look: the cluster could not be observed during planning
		check = g.Anew()
	}
	condition := wait.Condition{
		What: g.What, Limit: g.Limit, Every: 300 * time.Millisecond, Advanced: w.Pulling(g.Pullers...),
		Check: func(ctx context.Context) error { return check(ctx, w.Cluster) },
	}
	if pulling := condition.Advanced; g.Done != nil {
		rising := w.rising(g.Done)
		condition.Advanced = func(ctx context.Context) bool { return rising(ctx) || pulling != nil && pulling(ctx) }
	}
	if g.Reported {
		condition.Obstacle = w.NoWrites
	}
	return wait.For(ctx, condition, w.Waiting)
}

// Evidence explains why the condition is not met.
func (g Gate) Evidence(ctx context.Context, w Env) string { return explain(ctx, w, g.Explain) }

func explain(ctx context.Context, w Env, how func(context.Context, Env) string) string {
	if how == nil {
		return ""
	}
	return how(ctx, w)
}

// Step is a change that is neither a file nor an API object: approving the certificate of a
// kubelet, or configuring the neighbors of a BIG-IP.
type Step struct {
	ID    plan.ID
	Needs []plan.ID
	// Again lists dependencies whose change has the step performed, even if its state was as wanted in the plan.
	Again []plan.ID
	Want  plan.State
	// Content, Condition and Serial are copied to the plan.Item. Content identifies wanted content that Want does
	// not show. Condition marks a step that is waited for. Steps with the same Serial run one at a time.
	Content   string
	Condition bool
	Serial    string
	// OnlyWaits means that Perform only waits for something outside of drover.
	OnlyWaits bool
	// IsLarge means that Perform takes long because of the size of its data.
	IsLarge bool
	// Reads lists what must be read from the host for ReadState.
	Reads probe.Scope
	// ReadState returns the current state, which is compared with Want.
	ReadState func(ctx context.Context, seen Observation) (plan.State, error)
	// Perform makes the change.
	Perform func(ctx context.Context, w Env, c plan.Change) error
	// Explain returns details when the step fails. It may be nil.
	Explain func(ctx context.Context, w Env) string
}

// Once returns a step that is pending until this run has performed it: only doing it shows that it is done. Until then
// its state is before, which may be nil. perform checks its own result.
func Once(id plan.ID, before, want plan.State, needs []plan.ID, perform func(context.Context, Env) error) Step {
	var done atomic.Bool
	return Step{
		ID: id, Needs: needs, Want: want,
		ReadState: func(context.Context, Observation) (plan.State, error) {
			if done.Load() {
				return want, nil
			}
			return before, nil
		},
		Perform: func(ctx context.Context, w Env, _ plan.Change) error {
			err := perform(ctx, w)
			done.Store(err == nil)
			return err
		},
	}
}

// Item returns the wanted outcome of the step.
func (s Step) Item() plan.Item {
	return plan.Item{ID: s.ID, Needs: s.Needs, Reflects: s.Again, Want: s.Want, Content: s.Content, Condition: s.Condition, Serial: s.Serial}
}

// Scope returns what ReadState needs from the host.
func (s Step) Scope() probe.Scope { return s.Reads }

// ChangesNothing reports whether the step leaves the host unchanged.
func (s Step) ChangesNothing() bool { return s.OnlyWaits }

// Large reports whether the step takes long because of the size of its data.
func (s Step) Large() bool { return s.IsLarge }

// Observe returns the current state. It is unknown until the cluster exists.
func (s Step) Observe(ctx context.Context, seen Observation) (plan.State, error) {
	state, err := s.ReadState(ctx, seen)
	if errors.Is(err, cluster.ErrNoCluster) {
		return plan.Unknown(), nil
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.ID, err)
	}
	return state, nil
}

// Apply performs the step.
func (s Step) Apply(ctx context.Context, w Env, c plan.Change) error { return s.Perform(ctx, w, c) }

// Evidence explains why the step failed.
func (s Step) Evidence(ctx context.Context, w Env) string { return explain(ctx, w, s.Explain) }
