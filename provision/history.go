package provision

import (
	"context"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/fleet/history"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan/report"
)

// Run is the record that the masters keep of a run that changed something.
type Run = history.Run

// History reads the recorded runs from the masters, oldest first. running is the ID of the run that holds the lock,
// if any. unreachable has the error of each master that could not be read.
func History(ctx context.Context, c *inventory.Cluster, o Options) (runs []Run, running string, unreachable map[string]error) {
	client := NewClient(c, o)
	defer client.Close()
	unreachable = client.fleet.ConnectAll(ctx, c.KubeMasters, nil)
	masters := client.fleet.Names()
	runs, errs := observed.ReadRuns(ctx, client.fleet, masters)
	if state := client.showLock(ctx, unreachable); state.Held {
		running = state.Entry.Run
	}
	for i, err := range errs {
		if err != nil {
			unreachable[masters[i]] = err
		}
	}
	return runs, running, unreachable
}

// recordStart writes the start of the run to the history, in the background. It is not called for a run that
// only acquires and releases the lock: later runs would wrongly conclude from that entry that its node
// removals had started or finished.
func (l *Lock) recordStart() {
	l.started = make(chan struct{})
	run := l.run
	go func() { // Release waits for it
		defer close(l.started)
		ctx, cancel := wait.WithTimeout(context.WithoutCancel(l.Context()), recordTimeout)
		defer cancel()
		l.record(ctx, l.lease.Masters(), run)
	}()
}

// recordEnd records the end of the run on the masters. Masters that were reset (wiped) are skipped.
func (l *Lock) recordEnd(ctx context.Context) {
	<-l.started
	l.run.Ended = l.client.options.Now()
	l.record(ctx, slices.DeleteFunc(l.lease.Masters(), func(m string) bool { return slices.Contains(l.resetHosts, m) }), l.run)
}

// record appends r to the history file on each of the masters. Errors are ignored, so that they do not stop the
// run.
func (l *Lock) record(ctx context.Context, masters []string, r history.Run) {
	l.client.fleet.Each(masters, func(_ int, name string) error {
		w, err := l.client.fleet.Writer(name, l.lease)
		if err != nil {
			return err
		}
		return history.Append(ctx, w, r)
	})
}

// recordReport sets the outcome and the changes of a run from its report.
func recordReport(run *history.Run, r report.Report) {
	run.Outcome, run.Changes = history.Done, map[string]int{}
	for _, o := range r.Outcomes {
		run.Changes[string(o.Kind)]++
	}
	done := doneIDs(r)
	n := min(len(done), history.MostIDs)
	run.IDs, run.More = done[:n], len(done)-n // list the first n changes, and only count the rest
	switch {
	case r.Stopped != nil:
		run.Outcome = history.Stopped
	case len(r.Failed()) > 0:
		run.Outcome = history.Failed
	}
}

// doneIDs returns the IDs of the changes that succeeded.
func doneIDs(r report.Report) (ids []string) {
	for _, o := range r.Outcomes {
		if o.Kind == report.Done {
			ids = append(ids, string(o.Change.ID))
		}
	}
	return ids
}
