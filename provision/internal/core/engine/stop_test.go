package engine

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/droverctl/drover/provision/plan/report"
)

const grace = 30 * time.Second

var errStop = errors.New("interrupted by Ctrl-C")

// stopped runs things and stops the run after some time.
func stopped(t *testing.T, after time.Duration, w *world, things ...thing) (report.Report, *sink) {
	ctx, cancel := context.WithCancelCause(t.Context())
	defer time.AfterFunc(after, func() { cancel(errStop) }).Stop()
	return execute(t, ctx, w, 4, nil, things...)
}

// When a run is stopped, running changes finish and are observed. No other changes start, on any
// host.
func TestAStoppedRunEndsBetweenTwoChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		start := time.Now()
		r, s := stopped(t, 1500*time.Millisecond, w,
			w.thing("a", "1", time.Second), w.thing("a", "2", 10*time.Second, id("a", "1")), w.thing("a", "3", time.Second, id("a", "2")),
			w.thing("b", "1", time.Second, id("a", "2")))
		if got, want := outcomes(r), "a/thing:1 done, a/thing:2 done, a/thing:3 skipped, b/thing:1 skipped"; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		if took := time.Since(start); took != 11*time.Second {
			t.Errorf("it ended after %s", took)
		}
		if r.Stopped != errStop {
			t.Errorf("stopped by %v", r.Stopped)
		}
		const says = "no further changes are started; the running ones have up to 30s to finish (a second signal aborts them): a/thing:2"
		var stops []report.Event
		for _, e := range s.events {
			if e.Kind == report.Stopping {
				stops = append(stops, e)
			}
		}
		if len(stops) != 1 || stops[0].Text != says || stops[0].Err != errStop || stops[0].Time.Sub(start) != 1500*time.Millisecond {
			t.Errorf("stops %+v", stops)
		}
	})
}

// Changes that do not finish in time are aborted, and their state is reported as unknown.
func TestWhatDoesNotEndAfterAStopIsCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		start := time.Now()
		r, s := stopped(t, time.Second, w, w.thing("a", "1", time.Hour), w.thing("a", "2", time.Second, id("a", "1")))
		if got := outcomes(r); got != "a/thing:1 cut, a/thing:2 skipped" {
			t.Error(got)
		}
		if took := time.Since(start); took != time.Second+grace {
			t.Errorf("it ended after %s", took)
		}
		if last := s.events[len(s.events)-2]; last.Kind != report.Cut || last.Err != errStop || last.Took != time.Second+grace {
			t.Errorf("%+v", last)
		}
	})
}

// A change that only waits is canceled at once.
func TestAStopEndsWaitingAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		patient := w.thing("a", "1", time.Hour)
		patient.waits = true
		start := time.Now()
		r, _ := stopped(t, time.Second, w, patient)
		if got := outcomes(r); got != "a/thing:1 cut" || time.Since(start) != time.Second {
			t.Errorf("%s after %s", got, time.Since(start))
		}
	})
}

// A signal after the last change does not count as a stop.
func TestAStopAfterTheEndStopsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		r, _ := stopped(t, 1500*time.Millisecond, w, w.thing("a", "1", 2*time.Second))
		if got := outcomes(r); got != "a/thing:1 done" || r.Stopped != nil {
			t.Errorf("%s, stopped by %v", got, r.Stopped)
		}
	})
}
