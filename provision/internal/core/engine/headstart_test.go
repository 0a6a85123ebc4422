package engine

import (
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// endedAfter returns when each change was done.
func endedAfter(t *testing.T, s *sink, start time.Time) map[plan.ID]time.Duration {
	t.Helper()
	out := map[plan.ID]time.Duration{}
	for _, e := range s.events {
		if e.Kind == report.Done {
			out[e.ID] = e.Time.Sub(start)
		}
	}
	return out
}

// Small changes never wait for large ones.
func TestNothingSmallWaitsBehindLargeThings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, start := newWorld(), time.Now()
		things := []thing{w.thing("a", "small", time.Second), w.thing("a", "after", time.Second, id("a", "small"))}
		for _, name := range []string{"1", "2", "3", "4", "5"} {
			large := w.thing("a", name, time.Minute)
			large.big = true
			things = append(things, large)
		}
		_, s := execute(t, t.Context(), w, 1, nil, things...)
		ended := endedAfter(t, s, start)
		if ended[id("a", "after")] != 2*time.Second || ended[id("a", "small")] != time.Second {
			t.Errorf("ended after %v", ended)
		}
		if last := slices.Max(slices.Collect(maps.Values(ended))); w.most > largePerHost+1 || last < 2*time.Minute {
			t.Errorf("%d at once, the last after %s", w.most, last)
		}
	})
}

// Large changes that all hosts wait for start first, unless they take too long.
func TestWhatAllWaitForHasAHeadStart(t *testing.T) {
	for takes, others := range map[time.Duration]time.Duration{2 * time.Second: 3 * time.Second, time.Minute: headStart + time.Second} {
		synctest.Test(t, func(t *testing.T) {
			w, start := newWorld(), time.Now()
			server := w.thing("master", "server", takes)
			server.big = true
			ready := w.thing(plan.ClusterHost, "ready", time.Second, id("master", "server"))
			ready.waits, ready.item.Condition = true, true
			things := []thing{server, ready}
			for _, host := range []string{"master", "b", "c"} {
				large := w.thing(host, "large", time.Second)
				large.big = true
				things = append(things, large, w.thing(host, "joins", time.Second, id(plan.ClusterHost, "ready"), id(host, "large")))
			}
			r, s := execute(t, t.Context(), w, 4, nil, things...)
			if failed := r.Failed(); len(failed) > 0 {
				t.Fatal(failed[0].Err)
			}
			ended := endedAfter(t, s, start)
			for _, host := range []string{"master", "b", "c"} {
				if got := ended[id(host, "large")]; got != others {
					t.Errorf("%s: with a server that takes %s, the rest ended after %s, want %s", host, takes, got, others)
				}
			}
		})
	}
}
