package desired

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
)

// A service only counts as out of service if every check finds it down. A replica may be needed
// although some checks failed.
func TestSpared(t *testing.T) {
	needed := errors.New("without it 1 of 3 members answers")
	down := fmt.Errorf("%w: no quorum", cluster.ErrOutOfService)
	at := func(when time.Duration, what, otherwise error) func(time.Duration) error {
		return func(now time.Duration) error {
			if now >= when && now < when+time.Second {
				return what
			}
			return otherwise
		}
	}
	for name, c := range map[string]struct {
		seen  func(now time.Duration) error
		want  error
		after time.Duration
	}{
		"spared at once":                     {at(0, nil, nil), nil, 0},
		"spared soon":                        {at(5*time.Second, nil, needed), nil, 5 * time.Second},
		"needed":                             {at(0, needed, needed), needed, recoveryLimit},
		"needed, and not seen for a moment":  {at(3*time.Second, down, needed), needed, recoveryLimit},
		"needed, and seen for a moment only": {at(3*time.Second, needed, down), needed, recoveryLimit},
		"needed, and seen late":              {at(20*time.Second, needed, down), needed, 20 * time.Second},
		"spared late":                        {at(20*time.Second, nil, down), nil, 20 * time.Second},
		"out of service":                     {at(0, down, down), nil, recoveryLimit + outageConfirmation},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				err := waitForReplicas(t.Context(), func(context.Context) error { return c.seen(time.Since(start)) })
				if took := time.Since(start); !errors.Is(err, c.want) || took < c.after || took > c.after+time.Second {
					t.Errorf("%v after %s, want %v after %s", err, took, c.want, c.after)
				}
			})
		})
	}
}

// If the run is stopped meanwhile, the error says so.
func TestSparedIsStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		err := waitForReplicas(ctx, func(context.Context) error { return cluster.ErrOutOfService })
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v", err)
		}
	})
}
