package removal

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// Pods are only deleted after a lasting silence that drover has observed itself. After one
// heartbeat, the node counts as alive in this run.
func TestDeadIsALastingSilence(t *testing.T) {
	var silent = liveness{last: "a"}
	failed := errors.New("no API server answers")
	for name, c := range map[string]struct {
		at    func(time.Duration) (liveness, error)
		is    bool
		fails bool
		took  time.Duration // minimum time if the node is dead
	}{
		"silent":              {at: func(time.Duration) (liveness, error) { return silent, nil }, is: true, took: silenceDuration},
		"lives":               {at: func(time.Duration) (liveness, error) { return liveness{evidence: heartbeats, last: "a"}, nil }},
		"no Node":             {at: func(time.Duration) (liveness, error) { return liveness{noNode: true}, nil }, is: true},
		"cannot be looked at": {at: func(time.Duration) (liveness, error) { return liveness{}, failed }, fails: true},
		"not seen for ten seconds": {at: func(d time.Duration) (liveness, error) {
			if d > 10*time.Second && d < 20*time.Second {
				return liveness{}, failed
			}
			return silent, nil
		}, is: true, took: 20*time.Second + silenceDuration},
		"speaks late": {at: func(d time.Duration) (liveness, error) {
			if d > 25*time.Second {
				return liveness{evidence: heartbeats, last: "b"}, nil
			}
			return silent, nil
		}},
		// One heartbeat between two checks, and then silence again.
		"another silence": {at: func(d time.Duration) (liveness, error) {
			if d > 25*time.Second {
				return liveness{last: "b"}, nil
			}
			return silent, nil
		}},
		"silent late": {at: func(d time.Duration) (liveness, error) {
			if d > time.Second {
				return silent, nil
			}
			return liveness{evidence: heartbeats}, nil
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				is, why, err := isDead(t.Context(), "n2", func(context.Context) (liveness, error) { return c.at(time.Since(start)) }, nil)
				if is != c.is || (err != nil) != c.fails || (why == "") != (is || c.fails) {
					t.Errorf("dead: %v, %q, %v", is, why, err)
				}
				if took := time.Since(start); took < c.took || took > decisionLimit {
					t.Errorf("after %s", took)
				}
			})
		})
	}
}
