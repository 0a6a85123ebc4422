package provision

import (
	"context"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/internal/core/steps/webhooks"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// rollbackTimeout limits all rollbacks of a run.
const rollbackTimeout = 10 * time.Second

// rollBack handles the nodes that the run failed to drain or remove: it uncordons them if the operator asked for
// that, and returns a description of the state of each. It covers all of the plan's nodes, because one stuck node
// can leave several others cordoned. It also puts back the admission webhooks that the run has set aside.
func rollBack(ctx context.Context, p *Plan, r report.Report) []string {
	done, untouched := map[plan.ID]bool{}, map[plan.ID]bool{}
	for _, c := range p.Changes {
		done[c.ID] = c.Action == plan.NoOp // done before the run
	}
	for _, o := range r.Outcomes {
		done[o.Change.ID] = o.Kind == report.Done
		untouched[o.Change.ID] = o.Kind == report.Skipped || o.Kind == report.Left // never started
	}
	// Goals lists the nodes to take out of service, and l.Done is the last step for each. Keep the unfinished ones.
	left := slices.DeleteFunc(slices.Clone(p.proposal.Goals), func(l removal.Leaving) bool { return done[l.Done] })
	// Roll back even if the run was canceled. If the cluster lock was lost, the nodes' state can still be
	// read.
	ctx, cancel := wait.WithTimeout(context.WithoutCancel(ctx), rollbackTimeout)
	defer cancel()
	var states []string
	if _, planned := done[webhooks.AsideID]; planned && !untouched[webhooks.AsideID] && !done[webhooks.BackID] {
		if err := webhooks.PutBack(ctx, p.found.State.Access); err != nil {
			states = append(states, diag.FixInline.Join(err.Error(), "the next `drover apply` or recovery does that"))
		}
	}
	for _, l := range left {
		// l.Takes are the irreversible steps, such as resetting the host. Once one has begun, the node is not
		// uncordoned.
		begun := slices.ContainsFunc(l.Takes, func(id plan.ID) bool {
			_, planned := done[id]
			return planned && !untouched[id]
		})
		if text := l.Rollback(ctx, p.found.State.Access, begun); text != "" {
			states = append(states, text)
		}
	}
	return states
}
