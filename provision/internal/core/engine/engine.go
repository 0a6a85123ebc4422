package engine

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// Engine executes plans. Its fields are the environment of a run.
type Engine struct {
	Resources map[plan.ID]resource.Resource // what applies and observes each change of the plan
	Env       resource.Env
	Sink      report.Sink
	Now       func() time.Time
	// Look reads the current state of a host (a probe), limited to the scope.
	Look func(ctx context.Context, name string, scope probe.Scope) (probe.Snapshot, error)
	// ProbeScript returns a script that probes a host within the scope, or "" if the host needs another
	// kind of probe. Its output has the format that Look parses. ProbeScript may be nil.
	ProbeScript func(name string, scope probe.Scope) host.Code
	// Optional reports whether the other changes of a host go on if this one fails. It may be nil.
	Optional func(plan.ID) bool
	// PerHost is the number of changes that may run on a host at once.
	PerHost int
	// Grace is how long running changes may take to finish after a stop.
	Grace time.Duration
	// Enter is called before the first change on a host, except for changes that only wait. If it
	// returns an error, the host is not changed. Leave is called after the last change, whatever
	// the result, if Enter was called. Its context does not end with a stop. Both may be nil.
	Enter func(ctx context.Context, host string, waiting func(string)) error
	Leave func(ctx context.Context, host string)
}

// Run executes the plan. It returns when each change is done, failed or skipped, and all goroutines
// have ended.
//
// After a failure, no further changes start on that host. Other hosts continue, except with changes
// that depend on the failed one and with changes of the same Serial. Changes that only wait do not
// count against PerHost, and their failure only affects changes that depend on them.
//
// When ctx ends, no further changes start. Changes that only wait are canceled. Others get the
// grace period to finish, because a host should not be left in the middle of a change.
func (e Engine) Run(ctx context.Context, p plan.Plan) report.Report {
	start := e.Now()
	work, release := Finish(ctx, e.Grace)
	defer release()
	r := &run{
		Engine: e, nodes: map[plan.ID]*node{}, hostSlots: map[string]*slots{}, largeSlots: map[string]*slots{},
		queues: map[string]*queue{}, sessions: map[string]*hostSession{},
		ctx: ctx, work: work, running: map[plan.ID]bool{},
		batches: map[string]*batch{}, failedHosts: map[string]error{}, haltedSerials: map[string]error{},
	}
	stopReporting := r.reportStop()
	r.build(p)
	r.wg.Wait()
	stopReporting()
	rep := report.Report{Took: e.Now().Sub(start)}
	for _, c := range p.Pending() {
		rep.Outcomes = append(rep.Outcomes, r.nodes[c.ID].outcome)
	}
	if len(rep.Failed()) > 0 {
		rep.Stopped = context.Cause(ctx)
	}
	return rep
}

// node is a pending change in the dependency graph, not a Kubernetes node.
type node struct {
	change     plan.Change
	needs      []*node      // pending changes that it depends on
	after      []*node      // pending changes that only have to be ordered before this one
	deferred   bool         // left for a later run, because it or a dependency is unsafe to disrupt now
	rank       int          // length of the longest chain of changes after it
	headStart  bool         // a large download that starts before the other large ones
	onEnd      func()       // called when a change with a head start has ended; may be nil
	dependents []*node      // changes that come after it
	turn       *turn        // its place in a host-by-host rollout; nil if all hosts may change at once
	trialFor   *queue       // the rollout for which this change is a canary; may be nil
	waitsFor   atomic.Int32 // number of changes that it still waits for
	outcome    report.Outcome
}

// run is the state of one call of Run.
type run struct {
	Engine
	nodes         map[plan.ID]*node
	hostSlots     map[string]*slots
	largeSlots    map[string]*slots       // slots for large changes, by host
	queues        map[string]*queue       // queues of rolling changes, by Serial
	sessions      map[string]*hostSession // by host
	headStartOver chan struct{}           // closed when the head start is over

	ctx     context.Context   // ends when the run is stopped
	work    context.Context   // for running changes; ends after the grace period
	batches map[string]*batch // files to write, by host
	wg      sync.WaitGroup

	mu            sync.Mutex
	failedHosts   map[string]error // why no further changes start on a host
	haltedSerials map[string]error // why a rollout was halted, by Serial (the rollout's name)
	running       map[plan.ID]bool
}

// build builds the graph of the pending changes and starts it. Resources that are already as wanted
// do not delay others.
func (r *run) build(p plan.Plan) {
	for _, c := range p.Pending() {
		r.nodes[c.ID] = &node{change: c}
		r.countChange(c.ID)
		if host := c.ID.Host(); r.hostSlots[host] == nil {
			r.hostSlots[host] = &slots{free: max(1, r.PerHost)}
			r.largeSlots[host] = &slots{free: largePerHost}
			if host == plan.ClusterHost { // the pseudo-host of changes to the API and etcd
				r.hostSlots[host].free = apiChanges
			}
			r.batches[host] = &batch{}
		}
	}
	r.connect(p)
	r.buildQueues(p)
	for _, n := range r.nodes {
		for _, before := range slices.Concat(n.needs, n.after) {
			before.dependents = append(before.dependents, n)
			n.waitsFor.Add(1)
		}
	}
	r.giveHeadStart()
	r.rank(p)
	for _, n := range r.roots() {
		r.start(n)
	}
}

// roots returns the changes that come after no other one.
func (r *run) roots() []*node {
	var out []*node
	for _, n := range r.nodes {
		if n.waitsFor.Load() == 0 {
			out = append(out, n)
		}
	}
	return out
}

// start executes a change and then starts the changes that only waited for it. A goroutine is only
// created when a change is due: a plan can have tens of thousands of changes.
func (r *run) start(n *node) {
	r.wg.Go(func() {
		n.outcome = r.execute(n)
		r.endTurn(n, n.outcome.Kind == report.Done)
		if n.onEnd != nil {
			n.onEnd()
		}
		r.leaveHost(n.change.ID)
		for _, next := range n.dependents {
			if next.waitsFor.Add(-1) == 0 {
				r.start(next)
			}
		}
	})
}

// apiChanges is the number of API changes that run at once. The API server's priority and fairness
// limits the rest.
const apiChanges = 16

// rank sets each change's priority: the length of the longest chain of changes that wait for it. It also counts
// the changes that can start immediately on each host; see slots.expected.
func (r *run) rank(p plan.Plan) {
	for _, c := range slices.Backward(p.Changes) {
		n := r.nodes[c.ID]
		if n == nil {
			continue
		}
		before := slices.Concat(n.needs, n.after)
		for _, need := range before {
			need.rank = max(need.rank, n.rank+1)
		}
		if at := r.slots(c); len(before) == 0 && len(at) == 1 && n.turn == nil && !r.waitsForHeadStart(n) {
			at[0].expected++
		}
	}
}

// execute executes a change if its dependencies were done, and returns the outcome.
func (r *run) execute(n *node) report.Outcome {
	c := n.change
	if err := n.missingDependency(); err != nil {
		if n.isRolling() && n.turn.err != nil { // an input of a rolling change is deferred with it
			return r.deferChange(n, n.turn.err)
		}
		return r.skip(c, err)
	}
	if n.turn != nil {
		if err := r.awaitTurn(n.turn); err != nil {
			return r.deferChange(n, err)
		}
	}
	release, err := r.acquire(n)
	if err != nil {
		return r.skip(c, err)
	}
	defer release()
	if err := r.checkDisruption(c); err != nil {
		return r.deferChange(n, err)
	}
	if err := r.markStarted(c); err != nil {
		return r.skip(c, err)
	}
	defer r.markEnded(c.ID)
	start := r.Now()
	entered := r.enterHost(c) // the error of Enter
	if entered == nil && r.Now().Sub(start) >= recheckAfter {
		if err := r.checkDisruption(c); err != nil {
			return r.deferChange(n, err)
		}
	}
	if err = entered; err == nil {
		err = r.applyAndVerify(c)
	}
	took := r.Now().Sub(start)
	if err != nil {
		kind := report.Failed
		if r.context(c.ID).Err() != nil || entered != nil && r.ctx.Err() != nil {
			kind = report.Cut                                             // aborted by the stop; the result is unknown
			if c.Condition && !strings.HasPrefix(c.ID.What(), "drain:") { // a condition that was only waited for
				kind = report.Left // deferred to a later run
			}
		}
		r.skipDependents(c, err)
		// Add diagnostics such as logs only now, so that the errors of skipped changes do not repeat them.
		err = resource.Explained(r.context(c.ID), r.Resources[c.ID], r.Env, host.WithSlowFix(err))
		r.emit(report.Event{Kind: kind, ID: c.ID, Action: c.Action, Err: err, Took: took})
		return report.Outcome{Change: c, Kind: kind, Err: err, Took: took}
	}
	r.emit(report.Event{Kind: report.Done, ID: c.ID, Action: c.Action, Took: took})
	return report.Outcome{Change: c, Kind: report.Done, Took: took}
}

// recheckAfter is a threshold: if Enter took at least this long, the disruption check is repeated. Enter may
// wait minutes for another process on the host.
const recheckAfter = time.Second

// missingDependency returns an error if a predecessor of n was not completed. Changes in n.needs must be done.
// Changes in n.after only determine the order, so they may also have been deferred.
func (n *node) missingDependency() error {
	var left *node
	for i, need := range slices.Concat(n.needs, n.after) {
		switch {
		case need.outcome.Kind == report.Done:
		case !need.deferred:
			return notDone(need)
		case i < len(n.needs):
			left = need
		}
	}
	if left == nil {
		return nil
	}
	n.deferred = true
	return notDone(left)
}

func notDone(need *node) error {
	return fmt.Errorf("needs %s, which was %s", need.change.ID, need.outcome.Kind)
}

// slots returns the per-host semaphores that a change must acquire. Batched file writes and changes that only
// wait need none. Large changes have a separate semaphore, so that they do not delay small ones. A rolling
// change acquires its slot only once the rollout has reached its host.
func (r *run) slots(c plan.Change) []*slots {
	var out []*slots
	_, written := r.Resources[c.ID].(resource.FileSet)
	switch host := c.ID.Host(); {
	case written, r.onlyWaits(c.ID):
	case r.isLarge(c.ID):
		out = append(out, r.largeSlots[host])
	default:
		out = append(out, r.hostSlots[host])
	}
	return out
}

// acquire waits for the slots of a change. release frees them.
func (r *run) acquire(n *node) (release func(), err error) {
	var held []*slots
	release = func() {
		for _, p := range held {
			p.release()
		}
	}
	if r.waitsForHeadStart(n) {
		select {
		case <-r.headStartOver:
		case <-r.ctx.Done():
			return release, context.Cause(r.ctx)
		}
	}
	for _, p := range r.slots(n.change) {
		if err := p.acquire(r.ctx, n.rank); err != nil {
			release()
			return nil, err
		}
		held = append(held, p)
	}
	if err := r.hostError(n.change.ID); err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// applyAndVerify applies a change and observes the result, unless Apply has verified it. It returns an error
// if the state is not as wanted.
func (r *run) applyAndVerify(c plan.Change) error {
	res, ok := r.Resources[c.ID]
	if !ok {
		return fmt.Errorf("%s is in the plan, but drover has no resource for it", c.ID)
	}
	if w, ok := res.(resource.FileSet); ok {
		return r.write(r.nodes[c.ID], w)
	}
	env := r.Env
	env.Waiting = func(text string) {
		r.emit(report.Event{Kind: report.Waiting, ID: c.ID, Action: c.Action, Text: text})
	}
	env.Note = func(text string) { r.emit(report.Event{Kind: report.Note, ID: c.ID, Action: c.Action, Text: text}) }
	env.InlineProbe = r.inlineProbe(c.ID.Host(), res.Scope())
	env.InputsChanged = len(r.pendingInputs(r.nodes[c.ID])) > 0
	if err := res.Apply(r.context(c.ID), env, c); err != nil {
		return err
	}
	if _, ok := res.(resource.SelfVerified); ok {
		return nil
	}
	if snap, ok := probeOutput(c.ID.Host(), env.InlineProbe); ok {
		have, err := res.Observe(r.work, resource.Observation{Cluster: r.Env.Cluster, Hosts: map[string]probe.Snapshot{snap.Host: snap}})
		return verify(c, have, err)
	}
	have, err := r.observeAgain(res, c.ID, env.Waiting)
	return verify(c, have, err)
}

func (r *run) skip(c plan.Change, err error) report.Outcome {
	return r.leave(c, report.Skipped, err)
}

// deferChange defers a change, or skips it if the run was stopped.
func (r *run) deferChange(n *node, err error) report.Outcome {
	if r.ctx.Err() != nil {
		return r.skip(n.change, context.Cause(r.ctx))
	}
	n.deferred = true
	return r.leave(n.change, report.Left, err)
}

// leave reports a change that is not applied, and returns its outcome.
func (r *run) leave(c plan.Change, kind report.Kind, err error) report.Outcome {
	r.emit(report.Event{Kind: kind, ID: c.ID, Action: c.Action, Err: err})
	return report.Outcome{Change: c, Kind: kind, Err: err}
}

// onlyWaits reports whether a change only waits for something outside of drover, for up to a quarter
// of an hour. Other changes must not be delayed by it, nor be affected by its failure.
func (r *run) onlyWaits(id plan.ID) bool {
	p, ok := r.Resources[id].(interface{ ChangesNothing() bool })
	return ok && p.ChangesNothing()
}

func (r *run) hostError(id plan.ID) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failedHosts[id.Host()]
}

func (e Engine) emit(event report.Event) {
	event.Time = e.Now()
	e.Sink.Event(event)
}
