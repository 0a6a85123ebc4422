package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/plan"
)

// settling is a plan on its way to being carried out.
type settling struct {
	*app
	session  *provision.Session
	approved *approval
	run      runFlags
	shown    bool
	agreed   bool            // to what the plan is now
	held     *provision.Lock // nil until it is taken
}

// settle shows the plan, asks, and takes the lock; when somebody may have changed
// something in between, it does so until what was agreed to is what there is to do.
// It is not held without an error: there is nothing to do.
func (w *settling) settle(ctx context.Context) error {
	w.agreed = w.unasked()
	for {
		moved, err := w.stands(ctx)
		if err == nil && len(w.session.Plan.Pending()) == 0 {
			w.letGo()
			return nil
		}
		if err == nil || moved {
			err = w.take(ctx, moved)
		}
		if err == nil && w.held.Fresh && !moved {
			return nil
		}
		if err == nil {
			err = w.again()
		}
		if err != nil {
			w.letGo()
			return err
		}
	}
}

// unasked reports whether the operator has agreed to whatever the plan is.
func (w *settling) unasked() bool { return w.run.yes || w.approved != nil }

// stands shows the plan, and is what keeps it from being carried out. What another run is
// at would look like something in the way: moved says that it may be that.
func (w *settling) stands(ctx context.Context) (moved bool, err error) {
	if err := w.approved.covers(w.session.Plan); err != nil {
		return w.moved(ctx), err
	}
	if err := forbidRemovals(w.app, w.session.Plan); err != nil {
		return false, err
	}
	if !w.shown {
		err = w.show()
	}
	if err != nil || len(w.session.Plan.Pending()) == 0 {
		return false, err
	}
	if w.moved(ctx) {
		return true, nil
	}
	err = runChecks(ctx, w.app, w.session, w.run.done)
	return err != nil && w.moved(ctx), err
}

// show shows the plan in short.
func (w *settling) show() error {
	if w.run.overview != nil {
		return w.run.overview(w.session.Plan)
	}
	return w.view.Overview(w.session.Plan, w.run.shows)
}

// moved reports whether another run is at work, or was since this one has looked. One that
// takes an answer which nobody is there to give does not wait for that.
func (w *settling) moved(ctx context.Context) bool {
	return w.held == nil && (w.agreed || !w.nonInteractive) && w.session.Moved(ctx)
}

// take asks the operator, but about half of another run's change, and takes the lock.
func (w *settling) take(ctx context.Context, moved bool) (err error) {
	if moved {
		w.view.Note("another run is at work, or was since this one has looked: this one looks again after it")
	} else if err := w.confirm(ctx); err != nil {
		return err
	} else {
		w.agreed = true
	}
	if w.held == nil {
		w.held, err = w.session.Lock(ctx, w.lockRequest(w.run.lock))
	}
	if few := (*provision.LockTooFewError)(nil); errors.As(err, &few) && w.session.Resets() {
		err = fmt.Errorf("%w\n  fix: bring them back; if they are gone for good, --without-lock does without", err)
	}
	return err
}

// confirm asks the operator, by the cluster's name.
func (w *settling) confirm(ctx context.Context) error {
	q, name := w.run.asks, w.session.Cluster.Name
	if q == (question{}) {
		q = question{fmt.Sprintf("Apply this to the cluster %q?", name), "not applied", "--auto-approve"}
	}
	return w.confirmName(ctx, name, w.agreed, q.text, q.not, q.flag)
}

// again plans anew under the lock. Nobody else can change anything then; but
// nobody is kept waiting by a question.
func (w *settling) again() error {
	s, err := w.held.Again()
	if err != nil {
		return err
	}
	drift, err := plan.Drift(w.session.Plan, s.Plan)
	if err != nil {
		return err
	}
	warnSince(w.app, s, w.session.Away, w.session.Warnings)
	if len(drift) > 0 && w.run.yes && w.run.onlyShown {
		return errors.New("nothing was removed: another drover changed what there is to remove in the meantime: run it again and look at it")
	}
	if w.session, w.shown = s, len(drift) == 0; !w.shown {
		w.view.Note("another run has changed something in the meantime: this is what there is to do now")
		w.agreed = w.unasked()
	}
	if !w.agreed {
		w.letGo()
	}
	return nil
}

// letGo gives the lock back, if it is held.
func (w *settling) letGo() {
	if w.held != nil {
		w.held.Release(provision.Outcome{})
		w.held = nil
	}
}

// warnSince tells what could not be looked at, and what somebody should know, as far as
// the look before has not told it.
func warnSince(a *app, s *provision.Session, away map[string]error, warnings []string) {
	now := maps.Clone(s.Away)
	maps.DeleteFunc(now, func(name string, _ error) bool { return away[name] != nil })
	what := "is left out"
	if s.Resets() {
		what = "is left as it is"
	}
	a.view.Away(what, now)
	for _, w := range s.Warnings {
		if !slices.Contains(warnings, w) {
			a.view.Warn("%s", w)
		}
	}
}
