package provision

import (
	"context"

	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/report"
)

// settle looks again at the conditions that were met before the run: a change
// somewhere else may have upset them for a while. Only what is well then is done.
func (s *Session) settle(ctx context.Context, w resource.Env, p plan.Plan, r report.Report, sink report.Sink) report.Report {
	if len(r.Outcomes) == 0 || len(r.Failed()) > 0 {
		return r
	}
	start := s.options.Now()
	gates := s.gates()
	for _, c := range p.Changes {
		gate, ok := gates[c.ID]
		if !ok || c.Action != plan.NoOp {
			continue
		}
		w.Waiting = func(text string) {
			sink.Event(report.Event{Time: s.options.Now(), Kind: report.Waiting, ID: c.ID, Action: c.Action, Text: text})
		}
		began := s.options.Now()
		if err := resource.Explained(ctx, gate, w, gate.Apply(ctx, w, c)); err != nil {
			kind := report.Failed
			if ctx.Err() != nil {
				kind, r.Stopped = report.Cut, context.Cause(ctx)
			}
			took := s.options.Now().Sub(began)
			sink.Event(report.Event{Time: s.options.Now(), Kind: kind, ID: c.ID, Action: c.Action, Err: err, Took: took})
			r.Outcomes = append(r.Outcomes, report.Outcome{Change: c, Kind: kind, Err: err, Took: took})
		}
	}
	r.Took += s.options.Now().Sub(start)
	return r
}

func (s *Session) gates() map[plan.ID]resource.Gate {
	gates := map[plan.ID]resource.Gate{}
	for _, r := range s.wanted.Resources {
		if g, ok := r.(resource.Gate); ok {
			gates[g.Item().ID] = g
		}
	}
	return gates
}
