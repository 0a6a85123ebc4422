package removal

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A machine that is down stays silent for some time. Failed checks prove nothing.
func TestPreviousMachineMustBeDead(t *testing.T) {
	const seenFor = 2 * time.Second // longer than the longest pause between two checks
	runs, failed := errors.New("its etcd answers"), errors.New("no quorum")
	at := func(when time.Duration, what error) func(time.Duration) error {
		return func(now time.Duration) error {
			if now >= when && now < when+seenFor {
				return what
			}
			return nil
		}
	}
	for name, c := range map[string]struct {
		seen  func(time.Duration) error
		want  error
		after time.Duration
	}{
		"silent":                   {at(0, nil), nil, silenceDuration},
		"runs":                     {at(0, runs), runs, 0},
		"is heard of once":         {at(15*time.Second, runs), runs, 15 * time.Second},
		"could not be looked at":   {at(10*time.Second, failed), nil, 10*time.Second + seenFor + silenceDuration},
		"could never be looked at": {func(time.Duration) error { return failed }, failed, decisionLimit},
		"could often not be looked at": {func(now time.Duration) error {
			if now%(15*time.Second) < 2*time.Second {
				return failed
			}
			return nil
		}, context.DeadlineExceeded, decisionLimit},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				err := requireDead(t.Context(), "m2", func(context.Context) (liveness, error) {
					err := c.seen(time.Since(start))
					if errors.Is(err, runs) {
						return liveness{evidence: err.Error()}, nil
					}
					return liveness{}, err
				}, nil)
				took := time.Since(start)
				if (err == nil) != (c.want == nil) || err != nil && c.want != context.DeadlineExceeded && !strings.Contains(err.Error(), c.want.Error()) || took < c.after || took > c.after+3*time.Second {
					t.Errorf("%v after %s, want %v after %s", err, took, c.want, c.after)
				}
			})
		})
	}
}
