package engine

import (
	"maps"
	"slices"

	"github.com/droverctl/drover/provision/plan"
)

// connect builds the edges of the dependency graph, whose nodes are the pending changes of p. A node's needs are
// its direct dependencies that are pending. If a dependency requires no change, the pending changes that precede
// it go into the node's after list, because they may still affect it. p.Changes is topologically sorted.
//
// A systemd unit that has run before and is down now must be able to start in an unhealthy cluster. It therefore
// skips its passable predecessors, and waits for their predecessors instead.
func (r *run) connect(p plan.Plan) {
	behind := map[plan.ID]map[*node]bool{} // pending predecessors of each resource that needs no change
	beyond := map[*node]map[*node]bool{}   // nearest non-passable predecessors of each passable change
	// past replaces each passable change in set with its nearest non-passable predecessors.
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
		// Triggers (inputs that restart c) and Reflects (resources that c is derived from) are dependencies too.
		for _, id := range slices.Concat(c.Needs, c.Triggers, c.Reflects) {
			if n := r.nodes[id]; n != nil {
				needs[n] = true
				continue
			}
			maps.Copy(after, behind[id])
		}
		n := r.nodes[c.ID]
		if n == nil { // c needs no change
			maps.Copy(after, needs)
			behind[c.ID] = after
			continue
		}
		if passable(c) {
			beyond[n] = past(needs)
			maps.Copy(beyond[n], past(after))
		}
		if r.down(c) { // c is a unit that is down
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

// passable reports whether a unit that is down may start without waiting for c. That is so if c only waits for a
// condition, such as an etcd quorum, or changes an existing API object (plan.ClusterHost is the host of those).
func passable(c plan.Change) bool {
	return c.Condition || c.ID.Host() == plan.ClusterHost && c.Action != plan.Create
}
