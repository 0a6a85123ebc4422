package provision

import (
	"context"
	"time"

	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// recheckGates runs after a plan has been applied. A gate is a step that waits for a health condition, such as
// a Node being Ready. Gates that were satisfied at planning time were skipped, but the changes may have
// disrupted them, so they are awaited now. Any that do not recover are added to r as failures.
func recheckGates(ctx context.Context, w resource.Env, p *Plan, r report.Report, sink report.Sink, now func() time.Time) report.Report {
	// Without changes nothing was disrupted, and a run that has already failed is not checked further.
	if len(r.Outcomes) == 0 || len(r.Failed()) > 0 {
		return r
	}
	start := now()
	gates := gatesOf(p.proposal.Wanted)
	for _, c := range p.Changes {
		gate, ok := gates[c.ID]
		if !ok || c.Action != plan.NoOp { // gates with another action were part of the run
			continue
		}
		w.Waiting = func(text string) {
			sink.Event(report.Event{Time: now(), Kind: report.Waiting, ID: c.ID, Action: c.Action, Text: text})
		}
		began := now()
		// Apply waits for the gate's condition. Explained adds diagnostic details to a failure.
		if err := resource.Explained(ctx, gate, w, gate.Apply(ctx, w, c)); err != nil {
			kind := report.Failed
			if ctx.Err() != nil { // the run was stopped, so the gate counts as interrupted (Cut), not as failed
				kind, r.Stopped = report.Cut, context.Cause(ctx)
			}
			took := now().Sub(began)
			sink.Event(report.Event{Time: now(), Kind: kind, ID: c.ID, Action: c.Action, Err: err, Took: took})
			r.Outcomes = append(r.Outcomes, report.Outcome{Change: c, Kind: kind, Err: err, Took: took})
		}
	}
	r.Took += now().Sub(start)
	return r
}

func gatesOf(wanted resource.Set) map[plan.ID]resource.Gate {
	gates := map[plan.ID]resource.Gate{}
	for _, r := range wanted.Resources {
		if g, ok := r.(resource.Gate); ok {
			gates[g.Item().ID] = g
		}
	}
	return gates
}
