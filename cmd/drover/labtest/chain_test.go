package labtest

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/droverctl/drover/provision/plan"
)

// span is when a change was at work, since the clock started.
type span struct{ from, to time.Duration }

// chain is what the end of a run waited for, step by step: the change that ended last,
// that of those it needs which ended last, and so on back to the beginning. The first
// comes first.
func chain(p plan.Plan, spans map[plan.ID]span) []plan.ID {
	needs := map[plan.ID][]plan.ID{}
	var last plan.ID
	for _, c := range p.Pending() {
		needs[c.ID] = slices.Concat(c.Needs, c.Triggers, c.Reflects)
		if _, done := spans[c.ID]; done && spans[c.ID].to >= spans[last].to {
			last = c.ID
		}
	}
	var out []plan.ID
	for last != "" {
		out = append(out, last)
		before := needs[last]
		last = ""
		for _, id := range before {
			if _, done := spans[id]; done && spans[id].to >= spans[last].to {
				last = id
			}
		}
	}
	slices.Reverse(out)
	return out
}

// chainTable is the chain with what each step waited for its turn, and took.
func chainTable(p plan.Plan, spans map[plan.ID]span) string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "longest chain\tfrom s\tto s\ttook s\twaited for its turn s")
	var free time.Duration
	for _, id := range chain(p, spans) {
		s := spans[id]
		fmt.Fprintf(w, "%s\t%.1f\t%.1f\t%.1f\t%.1f\n", id, s.from.Seconds(), s.to.Seconds(), (s.to - s.from).Seconds(), (s.from - free).Seconds())
		free = s.to
	}
	w.Flush()
	return text.String()
}
