package provision

import (
	"context"
	"slices"
	"time"

	"github.com/droverctl/drover/provision/internal/removal"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/report"
)

// rollbackTimeout bounds the look at nodes when a run is over.
const rollbackTimeout = 10 * time.Second

// rollBack lets nodes serve again that the run has not taken out of service, if that was
// asked for, and tells how each is left.
func rollBack(ctx context.Context, p *Plan, r report.Report) []string {
	done, untouched := map[plan.ID]bool{}, map[plan.ID]bool{}
	for _, c := range p.Changes {
		done[c.ID] = c.Action == plan.NoOp // what was so before is done, too
	}
	for _, o := range r.Outcomes {
		done[o.Change.ID] = o.Kind == report.Done
		untouched[o.Change.ID] = o.Kind == report.Skipped || o.Kind == report.Left
	}
	left := slices.DeleteFunc(slices.Clone(p.proposal.Goals), func(l removal.Leaving) bool { return done[l.Done] })
	// Also of a run that was stopped, and however its lock fares: it may look.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollbackTimeout)
	defer cancel()
	var states []string
	for _, l := range left {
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
