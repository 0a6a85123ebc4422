package controller

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// countedLoop counts how many calls of Run are under way.
type countedLoop struct{ atomic.Int32 }

func (l *countedLoop) Run(ctx context.Context) {
	l.Add(1)
	defer l.Add(-1)
	<-ctx.Done()
}

func TestALoopRunsWithoutTheLeaseWhileEtcdIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l leader
		var one countedLoop
		var full atomic.Bool
		go l.whileFull(t.Context(), &one, func(context.Context) bool { return full.Load() })
		runs := func(when string, want int32) {
			time.Sleep(time.Minute) // of the test's own clock
			if got := one.Load(); got != want {
				t.Errorf("%s it runs %d times, want %d", when, got, want)
			}
		}
		runs("with room", 0)
		l.term.Lock()
		full.Store(true)
		runs("beside a term as the leader", 0)
		l.term.Unlock()
		runs("without a leader", 1)
		full.Store(false)
		runs("after the alarm", 0)
		if !l.term.TryLock() {
			t.Error("no further term can begin")
		}
	})
}
