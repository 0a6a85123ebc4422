package engine

import (
	"maps"
	"slices"

	"github.com/droverctl/drover/provision/plan"
)

// connect sets the pending changes that each node comes after: its dependencies, and the pending
// changes before a dependency that is already as wanted. A condition that is met now does not
// remove the changes before it, because they may affect it. p.Changes is sorted by dependencies.
//
// A unit that has run before and is down now is started regardless of the cluster's health: it does
// not wait for conditions, nor for API objects that exist, but only for the changes before those.
func (sc *schedule) connect(p plan.Plan) {
	behind := map[plan.ID]map[*node]bool{} // changes before a resource that is already as wanted
	beyond := map[*node]map[*node]bool{}   // changes before a passable change that are not passable themselves
	past := func(set map[*node]bool) map[*node]bool {
		out := map[*node]bool{}
		for n := range set {
			if passable(n.change) {
				maps.Copy(out, beyond[n])
			} else {
				out[n] = true
			}
		}
		return out
	}
	for _, c := range p.Changes {
		needs, after := map[*node]bool{}, map[*node]bool{}
		for _, id := range slices.Concat(c.Needs, c.Triggers, c.Reflects) {
			if n := sc.nodes[id]; n != nil {
				needs[n] = true
				continue
			}
			maps.Copy(after, behind[id])
		}
		n := sc.nodes[c.ID]
		if n == nil {
			maps.Copy(after, needs)
			behind[c.ID] = after
			continue
		}
		if passable(c) {
			beyond[n] = past(needs)
			maps.Copy(beyond[n], past(after))
		}
		if sc.down(c) {
			after = past(after)
			for need := range needs {
				if passable(need.change) {
					delete(needs, need)
					maps.Copy(after, beyond[need])
				}
			}
		}
		n.needs, n.after = slices.Collect(maps.Keys(needs)), slices.Collect(maps.Keys(after))
	}
}

// passable reports whether a unit that is down need not wait for a change: a condition, or a change
// to an API object that exists.
func passable(c plan.Change) bool {
	return c.Condition || c.ID.Host() == plan.ClusterHost && c.Action != plan.Create
}
