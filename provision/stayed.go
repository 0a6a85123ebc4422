package provision

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/removal"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/report"
)

// Of several nodes that are to go, one that is stuck keeps the others: they have been
// cordoned, and maybe drained, and are not removed. No run ends without a word of them,
// and the operator's choice of what becomes of who is stuck holds for them as well.

// Stayed tells of each node that the run was to take out of service and has not, how it
// is left.
func (s *Session) Stayed() []string { return s.stayed }

// stayedLimit bounds the look at nodes when a run is over.
const stayedLimit = 10 * time.Second

// leave lets nodes serve again that the run has not taken out of service, if that was
// asked for, and tells how each is left.
func (s *Session) leave(ctx context.Context, p plan.Plan, r report.Report) []string {
	done, untouched := map[plan.ID]bool{}, map[plan.ID]bool{}
	for _, c := range p.Changes {
		done[c.ID] = c.Action == plan.NoOp // what was so before is done, too
	}
	for _, o := range r.Outcomes {
		done[o.Change.ID] = o.Kind == report.Done
		untouched[o.Change.ID] = o.Kind == report.Skipped || o.Kind == report.Left
	}
	left := slices.DeleteFunc(slices.Clone(s.proposal.Goals), func(l removal.Leaving) bool { return done[l.Done] })
	// Also of a run that was stopped, and however its lock fares: it may look.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stayedLimit)
	defer cancel()
	var told []string
	for _, l := range left {
		begun := slices.ContainsFunc(l.Takes, func(id plan.ID) bool {
			_, planned := done[id]
			return planned && !untouched[id]
		})
		if text := l.Rollback(ctx, s.access, begun); text != "" {
			told = append(told, text)
		}
	}
	return told
}

// warnOfExcluded tells of nodes that a removal has left out of service, as long as nobody
// has said what is to become of them. Those that the run removes need no word.
func (s *Session) warnOfExcluded() {
	if s.state.Phase != identity.Existing {
		return
	}
	partial := s.scope.Partial(s.Cluster)
	for _, m := range s.state.Members {
		if m.Excluded == "" || partial && !s.scope.Targets[m.Name] || s.leaves(m.Name) || s.isReplaced(m.Name) {
			continue
		}
		s.Warnings = append(s.Warnings, fmt.Sprintf("%s is a node that a removal has begun with and not ended: it is %s. `drover node uncordon %[1]s` has it serve again, `drover node remove %[1]s` goes on",
			m.Name, m.Excluded))
	}
}

// Waves are the nodes to be replaced in the parts in which they can be out of service at once; nil is all of them.
func (s *Session) Waves() [][]string { return s.proposal.Waves }

// StillNamed are the nodes that are removed although the inventory names them: the
// next apply would add them again.
func (s *Session) StillNamed() []string {
	var names []string
	for _, n := range s.proposal.Leaving {
		if n.Named {
			names = append(names, n.Name)
		}
	}
	return names
}
