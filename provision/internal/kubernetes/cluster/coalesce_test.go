package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Each caller gets an answer that is newer than its call. A thousand callers cause only a few
// requests.
func TestManyAskTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q coalescer
		var asked, world atomic.Int64
		ask := func(context.Context) (any, error) {
			asked.Add(1)
			seen := world.Load()
			time.Sleep(time.Second)
			return seen, nil
		}
		var all sync.WaitGroup
		for n := range 1000 {
			all.Go(func() {
				time.Sleep(time.Duration(n) * time.Millisecond)
				mine := world.Add(1)
				got, err := q.do(t.Context(), "blocks", ask)
				if err != nil || got.(int64) < mine {
					t.Errorf("got %v for %d, %v", got, mine, err)
				}
			})
		}
		all.Wait()
		if n := asked.Load(); n > 3 {
			t.Errorf("asked %d times", n)
		}
	})
}

// A caller that gives up does not cancel the request of the others.
func TestOneGivesUpTheOthersGetTheAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q coalescer
		ask := func(ctx context.Context) (any, error) {
			select {
			case <-time.After(time.Second):
				return "answer", nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		hasty, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		var all sync.WaitGroup
		all.Go(func() {
			if _, err := q.do(hasty, "x", ask); err == nil {
				t.Error("it got an answer without waiting")
			}
		})
		synctest.Wait()
		if got, err := q.do(t.Context(), "x", ask); err != nil || got != "answer" {
			t.Error(got, err)
		}
		all.Wait()
	})
}
