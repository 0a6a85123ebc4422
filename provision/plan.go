package provision

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/inspect/readiness"
	"github.com/droverctl/drover/provision/inspect/status"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/plandetails"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/operation/apply"
	"github.com/droverctl/drover/provision/plan"
)

// Plan is what an operation would change, with the observation that it is based on. It does not change after
// Client.Plan has returned it.
type Plan struct {
	plan.Plan
	// Unreachable has the error of each host that the plan leaves out.
	Unreachable map[string]error
	Warnings    []string
	Notes       []string // what explains the plan to the operator
	Unseen      []string // the warnings about parts of the cluster that could not be observed
	Waiting     []string // the warnings about a pending upgrade or change of a BGP password

	found     assess.Result       // the observed state
	reader    *observed.Reader    // reads more of it, for the checks
	proposal  *operation.Proposal // the desired state, from the operation
	madeUnder *Lock               // the client's lock at the time of the observation, if any
}

// UnreachedMastersError means that no cluster is created because unreachable masters may already belong to one.
type UnreachedMastersError = identity.UnreachedMastersError

// LeftOutError means that a host answers, but is not changed: its disk is full, or it is a copy.
type LeftOutError = observed.LeftOutError

// ProbeInterruptedError means that the run was stopped before all hosts had answered.
type ProbeInterruptedError = observed.InterruptedError

// Plan reads the cluster's current state, gets the desired state (the proposal) from the operation, and
// compares the two. It changes nothing. It fails if the hosts must not be changed. If only the comparison
// fails, it returns both the error and a plan with the warnings.
func (c *Client) Plan(ctx context.Context, o operation.Operation) (*Plan, error) {
	found, reader, err := c.observe(ctx, o, false)
	if err != nil {
		return nil, err
	}
	planner, err := c.read(ctx, o, reader, found.State)
	if err != nil {
		return nil, err
	}
	render := c.rendering(found)
	proposal, err := c.propose(ctx, planner, found, render)
	if err != nil {
		return nil, err
	}
	heeded := func(warning string) bool { return slices.Contains(proposal.Heeds, warning) }
	found.Warnings, found.Waiting = slices.DeleteFunc(found.Warnings, heeded), slices.DeleteFunc(found.Waiting, heeded)
	found.Unreachable = leftOut(found, proposal)
	changes, unseen, err := compare(ctx, c.source(found.Cluster), found, proposal.Wanted)
	if err == nil && !c.options.noDetails {
		masters := cmp.Or(len(found.State.Masters), len(found.Cluster.KubeMasters))
		plandetails.Add(ctx, &changes, found.Cluster, masters, proposal.Wanted.Resources, c.reader)
	}
	if !found.Selection.SkipUnreachable {
		changes.LeftOut = slices.Sorted(maps.Keys(found.Unreachable))
	}
	return &Plan{
		Plan: changes, Unreachable: found.Unreachable, Waiting: found.Waiting, Notes: proposal.Notes,
		Warnings: slices.Concat(found.Warnings, proposal.Warnings, render.controllerWarnings(), unseen), Unseen: slices.Concat(found.Unseen, unseen),
		found: found, reader: reader, proposal: proposal, madeUnder: c.lock,
	}, err
}

// Inspect observes the cluster for a read-only command such as `drover status`. Conditions under which Plan would
// fail, because the hosts must not be changed, are part of the result and not an error.
func (c *Client) Inspect(ctx context.Context) (*status.Observation, error) {
	found, _, err := c.observe(ctx, apply.Operation{}, true)
	if err != nil {
		return nil, err
	}
	render := c.rendering(found)
	var wanted resource.Set
	if found.CannotPlan == nil {
		wanted, found.CannotPlan = render.all(ctx)
	}
	if found.CannotPlan != nil {
		wanted = render.ofHosts()
	}
	return &status.Observation{
		Result: found, Source: c.source(found.Cluster), Wanted: wanted,
		Compare: func(ctx context.Context) (plan.Plan, error) {
			changes, _, err := compare(ctx, c.source(found.Cluster), found, wanted)
			return changes, err
		},
	}, nil
}

// observe reads the state of the hosts that an operation affects. If the result shows that the operation affects
// further hosts, it starts again with those included. With inspect, reasons to refuse a change are part of the
// result, not errors.
func (c *Client) observe(ctx context.Context, o operation.Operation, inspect bool) (assess.Result, *observed.Reader, error) {
	c.closeAPI()
	selected := o.Select(c.cluster, c.last)
	keys, err := trust.Generate(c.options.Now()) // for a new cluster; Collect replaces them with those of one that exists
	if err != nil {
		return assess.Result{}, nil, err
	}
	reads, err := c.reads(selected)
	if err != nil {
		return assess.Result{}, nil, err
	}
	state, reader, err := c.source(c.cluster).Collect(ctx, observed.Request{
		Selection: selected, Reads: reads, Keys: keys, Inspect: inspect, Health: c.options.Health, Units: inspect && c.options.Health,
	})
	if err != nil {
		return assess.Result{}, nil, err
	}
	if c.last = state; !selected.Covers(o.Select(c.cluster, state)) {
		return c.observe(ctx, o, inspect)
	}
	judge := assess.Observation
	if own, ok := o.(operation.Assessor); ok {
		judge = own.Assess
	}
	found, err := judge(assess.Request{
		Cluster: c.cluster, Selection: selected, State: state, Inspect: inspect, Health: c.options.Health, Now: c.options.Now(),
		Renderable: func(found assess.Result) error { return c.rendering(found).possible(ctx) },
	})
	return found, reader, err
}

// read has the operation read what only it needs. Meanwhile the API and etcd take no write, even under the lock.
func (c *Client) read(ctx context.Context, o operation.Operation, r *observed.Reader, s *observed.State) (operation.Planner, error) {
	c.reading = true
	defer func() { c.reading = false }()
	planner, err := o.Observe(ctx, r, s)
	if ctx.Err() != nil { // what it has read may be incomplete
		return nil, &ProbeInterruptedError{Cause: context.Cause(ctx)}
	}
	return planner, err
}

// propose asks the operation for the wanted state.
func (c *Client) propose(ctx context.Context, planner operation.Planner, found assess.Result, render *rendering) (_ *operation.Proposal, err error) {
	in := operation.Input{
		Cluster: found.Cluster, Observed: found.State, Unreachable: found.Unreachable,
		Removal: removal.Inputs{Now: c.options.Now, Host: c.reader, Wiped: c.hostWasReset},
	}
	if in.Desired, err = render.complete(ctx); err != nil {
		return nil, err
	}
	proposal, err := planner.Plan(in)
	if err == nil {
		proposal.Wanted = proposal.Wanted.WithCalicoRules(found.State.Probes, in.Desired.PinsCalico())
		return proposal, nil
	}
	full := fleet.WithUnreachable(leftOut(found, proposal), err)
	if found.Selection.SkipUnreachable { // show the hosts' errors, but do not let them decide the exit code
		return nil, fmt.Errorf("%w%s", err, strings.TrimPrefix(full.Error(), err.Error()))
	}
	return nil, full
}

// leftOut returns the unreachable hosts that the plan skips: those that p lists, if set, or else all. p may
// be nil.
func leftOut(found assess.Result, p *operation.Proposal) map[string]error {
	if p != nil && p.Unreachable != nil {
		return p.Unreachable
	}
	return found.Unreachable
}

// Checks returns the checks to run before a plan is applied, in order. The first that finds an error stops the run.
func (c *Client) Checks(p *Plan) []readiness.PlanCheck {
	// The first check only reports the problems that the operation found while planning.
	own := func(context.Context, plan.Plan) (diag.Problems, error) { return p.proposal.Problems, nil }
	return append([]readiness.PlanCheck{{Run: own, Preview: own}}, readiness.PlanChecks(c.source(p.found.Cluster), p.reader, p.found, p.proposal, c.options.Cache)...)
}

// Bootstraps reports whether the plan creates a cluster on empty hosts.
func (p *Plan) Bootstraps() bool {
	return p.found.State.Phase == identity.New && slices.ContainsFunc(p.Changes, func(c plan.Change) bool { return c.ID == desired.APIReady() })
}

// Waves returns the nodes to replace, in batches that can be out of service at the same time. nil means a
// single batch.
func (p *Plan) Waves() [][]string { return p.proposal.Waves }

// Continues reports whether the command has to plan again after this plan is applied.
func (p *Plan) Continues() bool { return p.proposal.Continues }

// StillListed returns the removed machines that the inventory still lists. The next apply would add them again.
func (p *Plan) StillListed() []string {
	var names []string
	for _, n := range p.proposal.Leaving {
		if n.Listed {
			names = append(names, n.Name)
		}
	}
	return names
}
