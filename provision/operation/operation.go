package operation

import (
	"context"
	"maps"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/plan"
)

// Operation is one command that changes a cluster.
//
// It holds what the operator asked for, and no progress. The plan is derived from what was observed, so a killed run
// continues when the same command is given again.
type Operation interface {
	// Select names the hosts to probe, and which of them change, join, leave or are replaced. known is the state observed
	// so far, and nil at first. That state can bring in more hosts, so Select is called again until it adds none.
	Select(c *inventory.Cluster, known *observed.State) observed.Selection

	// Observe reads what only this command needs, after s has been found fit for a change. r cannot write. An error ends
	// the command as it is; one that Plan has to weigh is kept in the Planner.
	Observe(ctx context.Context, r *observed.Reader, s *observed.State) (Planner, error)
}

// Planner holds what Observe has read. An operation that reads nothing is its own Planner.
type Planner interface {
	// Plan returns the wanted state. It is pure: no I/O, no clock, no change to its input.
	Plan(in Input) (*Proposal, error)
}

// Assessor is an Operation that must also work on a cluster that assess.Observation refuses, such as one whose API is
// down. Assess takes the place of that function, and the operation has to refuse what is unsafe for it.
type Assessor interface {
	Assess(assess.Request) (assess.Result, error)
}

// DrainOptions are the flags of every command that evicts pods.
type DrainOptions = removal.Drain

// IfStuck says what happens to a node that could not be drained.
type IfStuck = removal.IfStuck

// A node that could not be drained either stays cordoned or is made schedulable again.
const (
	LeftCordoned    = removal.LeftCordoned
	LeftSchedulable = removal.LeftSchedulable
)

// Input is everything that a proposal is computed from.
type Input struct {
	Cluster  *inventory.Cluster // versions that the inventory does not set are those of the running cluster
	Observed *observed.State
	// Unreachable are the hosts that could not be reached, and why.
	Unreachable map[string]error
	// Desired renders the desired resources of the hosts that the operation may change.
	Desired desired.Inputs
	// Removal has the connections and the clock that the steps of a removal use when they run.
	Removal removal.Inputs
}

// Proposal is the wanted state of everything that an operation is about.
type Proposal struct {
	Wanted resource.Set
	// Problems are found before anything is changed. An error among them stops the run, unless the operator passes
	// the flag named in its Override field.
	Problems diag.Problems
	// Checks must pass after that, in this order. nil means Capacity and Preflight; see NoChecks.
	Checks []Check
	// Heeds are warnings of the core whose advice is to run this very command. They are not shown.
	Heeds []string
	// Warnings are what the operator should know.
	Warnings []string
	// Notes explain the plan before it is approved.
	Notes []string
	// PastWebhooks is the way on if an admission webhook that does not answer stops the run, or "" if the command has none.
	PastWebhooks string
	// Continues means that the command is not done with this proposal: it plans again afterwards.
	Continues bool
	// Unreachable holds the error of each host that is skipped. If it is nil, Input.Unreachable applies.
	Unreachable map[string]error
	// Leaving are the machines that leave the cluster.
	Leaving []removal.Node
	// Waves are the groups of nodes that can be out of service at the same time; nil means all at once.
	Waves [][]string
	// Goals are the nodes that the run drains or removes, each with what is needed to roll that back if the run
	// fails.
	Goals []removal.Leaving
}

// Add adds resources to Wanted.
func (p *Proposal) Add(rs ...resource.Resource) { p.Wanted = p.Wanted.With(rs...) }

// After adds dependencies between resources. earlier maps the ID of a resource to those that it must wait for.
// A systemd unit's dependencies also apply to the files that are written as part of its restart. Otherwise
// writing them would occupy the unit's one-at-a-time group (plan.Item.Serial) and block the very units that it
// waits for. The caller must not create a cycle.
func (p *Proposal) After(earlier map[plan.ID][]plan.ID) {
	// An item's Triggers are the files and binaries that it reads when it starts. Only those with a single reader
	// inherit that reader's dependencies.
	readers := map[plan.ID]int{}
	for _, item := range p.Wanted.Items {
		for _, input := range item.Triggers {
			readers[input]++
		}
	}
	waits, resources := maps.Clone(earlier), p.Wanted.ByID()
	for _, item := range p.Wanted.Items {
		for _, input := range item.Triggers {
			if len(earlier[item.ID]) > 0 && readers[input] == 1 && resource.InTurn(resources[item.ID], resources[input]) {
				waits[input] = slices.Concat(waits[input], earlier[item.ID])
			}
		}
	}
	p.Wanted.Items = slices.Clone(p.Wanted.Items) // the slice may be shared with other plans
	for i, item := range p.Wanted.Items {
		p.Wanted.Items[i].Needs = slices.Concat(item.Needs, waits[item.ID])
	}
}
