package engine

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/plan"
)

// turn is the period in which one host may update a systemd unit during a rolling (host-by-host) change. It
// covers the writes of files that only this unit reads, and ends after the unit's restart. A bad setting thus
// reaches only the first host, instead of being written everywhere and breaking each unit at its next start. See
// resource.InTurn for the exceptions.
type turn struct {
	of     *node     // the change of the unit itself
	once   sync.Once // the unit and its files wait for the turn together
	active bool      // it has a slot in its queue
	err    error     // why the unit is not changed
}

// queue limits how many hosts have their turn at once. There is one queue for each Serial, the name of a group
// of rolling changes, such as "kubelet".
type queue struct {
	slots
	maxSlots int // maximum number of slots: 1 if only one host may be disrupted at a time

	// trials counts the unfinished canaries: units that are already down and have never run with their new
	// files. The other hosts wait for them, because their start tests those files without disrupting anything.
	trials     atomic.Int32
	trialsDone chan struct{} // closed when trials is 0
}

// minParallel is the number of hosts that are changed at once after the first one succeeded, in a small
// cluster. In a large cluster it is a tenth of the hosts.
const minParallel = 4

// buildQueues assigns turns to the rolling changes and to the files that only they read.
func (r *run) buildQueues(p plan.Plan) {
	readers := map[*node]int{} // for each changed input, such as a file: how many pending changes read it
	for _, n := range r.nodes {
		for _, id := range n.change.Triggers {
			if input := r.nodes[id]; input != nil {
				readers[input]++
			}
		}
	}
	for _, c := range p.Pending() {
		n := r.nodes[c.ID]
		if c.Serial == "" {
			continue
		}
		l := r.queues[c.Serial]
		if l == nil {
			l = &queue{slots: slots{free: 1}, maxSlots: 1, trialsDone: make(chan struct{})}
			r.queues[c.Serial] = l
		}
		wide := resource.RampsUp(r.Resources[c.ID]) // several hosts may change at once after the first success
		if wide {
			l.maxSlots = max(minParallel, len(r.Env.Hosts)/10)
		}
		due := r.pendingInputs(n)
		if wide && r.down(c) { // the unit is already down, so it needs no turn
			if len(due)+len(n.needs)+len(n.after) == 0 && r.neverStarted(c) { // with dependencies, it could deadlock
				n.trialFor = l
				l.trials.Add(1)
			}
			continue
		}
		if !r.disrupts(c) {
			continue
		}
		n.turn = &turn{of: n}
		for _, input := range due {
			if r.down(c) { // write the files now: quorum members that are down need each other to start
				break
			}
			if readers[input] == 1 && resource.InTurn(r.Resources[c.ID], r.Resources[input.change.ID]) {
				input.turn = n.turn
			}
		}
	}
	for _, l := range r.queues {
		if l.trials.Load() == 0 {
			close(l.trialsDone)
		}
	}
}

// pendingInputs returns the pending changes of a unit's inputs (its Triggers): the files, certificates and binaries
// that it reads when it starts.
func (r *run) pendingInputs(n *node) []*node {
	var out []*node
	for _, id := range n.change.Triggers {
		if input := r.nodes[id]; input != nil {
			out = append(out, input)
		}
	}
	return out
}

// down reports whether a unit is not running, even if systemd keeps restarting it.
func (r *run) down(c plan.Change) bool {
	d, ok := r.Resources[c.ID].(interface{ Down(before plan.State) bool })
	return ok && c.Action != plan.Create && d.Down(c.Before)
}

// neverStarted reports whether a unit has never run with its wanted inputs.
func (r *run) neverStarted(c plan.Change) bool {
	u, ok := r.Resources[c.ID].(interface{ Untried(before plan.State) bool })
	return ok && u.Untried(c.Before)
}

// isRolling reports whether a change is itself a rolling change, not an input of one.
func (n *node) isRolling() bool { return n.turn != nil && n.turn.of == n }

// awaitTurn waits for a turn. All changes of the turn share the result. An error says why the unit is
// not changed.
func (r *run) awaitTurn(t *turn) error {
	t.once.Do(func() {
		l := r.queues[t.of.change.Serial]
		if t.of.trialFor == nil {
			select {
			case <-l.trialsDone:
			case <-r.ctx.Done():
				t.err = context.Cause(r.ctx)
				return
			}
		}
		if t.err = l.acquire(r.ctx, t.of.rank); t.err != nil {
			return
		}
		if t.err = r.checkDisruption(t.of.change); t.err != nil {
			l.release()
			return
		}
		t.active = true
	})
	return t.err
}

// endTurn ends the turn of a change. After a success, more hosts may be changed at once.
func (r *run) endTurn(n *node, succeeded bool) {
	if l := n.trialFor; l != nil && l.trials.Add(-1) == 0 {
		close(l.trialsDone)
	}
	if !n.isRolling() || !n.turn.active {
		return
	}
	l := r.queues[n.change.Serial]
	l.release()
	if succeeded {
		l.grow(l.maxSlots)
	}
}
