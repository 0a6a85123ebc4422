package engine

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// Finish returns a context that lets running changes finish after ctx is canceled. It is canceled one grace
// period after ctx, with the same cause. See remainingGrace for the exception.
func Finish(ctx context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	work, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	unwatch := context.AfterFunc(ctx, func() {
		late := time.NewTimer(remainingGrace(ctx, grace))
		defer late.Stop()
		select {
		case <-late.C:
			cancel(context.Cause(ctx))
		case <-work.Done():
		}
	})
	return work, func() {
		unwatch()
		cancel(nil)
	}
}

// remainingGrace returns grace, or 0 if the cause of ctx's cancellation demands an immediate stop. That is the
// case after the loss of the cluster-wide lock, when another drover run may already be making changes.
func remainingGrace(ctx context.Context, grace time.Duration) time.Duration {
	if c, ok := context.Cause(ctx).(interface{ Immediately() bool }); ok && c.Immediately() {
		return 0
	}
	return grace
}

// context returns the context for applying a change. That is normally r.work, which outlasts a stop by the grace
// period. Gates (waits for a cluster condition) and other changes that only wait get r.ctx, which ends at once,
// because canceling them leaves nothing unfinished.
func (r *run) context(id plan.ID) context.Context {
	if _, gate := r.Resources[id].(resource.Gate); gate || r.onlyWaits(id) {
		return r.ctx
	}
	return r.work
}

// markStarted marks a change as running, unless the run or the host's changes were stopped. It holds the
// lock while it emits the event, so that reportStop lists each change that has started, and no start
// is reported after the failure that stopped the host.
func (r *run) markStarted(c plan.Change) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return context.Cause(r.ctx)
	}
	if err := r.failedHosts[c.ID.Host()]; err != nil {
		return err
	}
	r.running[c.ID] = true
	r.emit(report.Event{Kind: report.Started, ID: c.ID, Action: c.Action, Text: c.Reason})
	return nil
}

func (r *run) markEnded(id plan.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.running, id)
}

// reportStop emits an event with the running changes when the run is stopped.
func (r *run) reportStop() (release func()) {
	return OnStop(r.ctx, func() {
		r.mu.Lock()
		var names []string
		for id := range r.running {
			names = append(names, string(id))
		}
		r.mu.Unlock()
		r.emit(Stopping(r.ctx, names, r.Grace))
	})
}

// OnStop calls notify when ctx ends. After release has returned, notify is not running and will not be called.
func OnStop(ctx context.Context, notify func()) (release func()) {
	notified := make(chan struct{})
	unwatch := context.AfterFunc(ctx, func() {
		defer close(notified)
		notify()
	})
	return func() {
		if !unwatch() {
			<-notified
		}
	}
}

// maxListed is how many running changes Stopping lists.
const maxListed = 10

// Stopping returns the progress event that announces that the run is stopping, and lists the running changes.
func Stopping(ctx context.Context, running []string, grace time.Duration) report.Event {
	text := "no further changes are started; none was running"
	grace = remainingGrace(ctx, grace)
	if len(running) > 0 {
		slices.Sort(running)
		names := listing.Short(running, maxListed)
		if grace == 0 {
			return report.Event{Kind: report.Stopping, Text: "no further changes are started, and the running ones are aborted: " + names, Err: context.Cause(ctx)}
		}
		text = fmt.Sprintf("no further changes are started; the running ones have up to %s to finish (a second signal aborts them): %s", grace, names)
	}
	return report.Event{Kind: report.Stopping, Text: text, Err: context.Cause(ctx)}
}
