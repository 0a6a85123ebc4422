package wait

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/plan/report"
)

// Condition is a condition to wait for.
type Condition struct {
	// What completes the phrase "waiting for": "etcd to have a leader".
	What string
	// Limit is the maximum duration. It must be greater than 0. The context's Factor stretches it.
	Limit time.Duration
	// Given means that the operator has chosen Limit, so it is not stretched.
	Given bool
	// Advanced reports progress, as for While. Limit then counts from the last progress. It may be nil.
	Advanced func(ctx context.Context) bool
	// Every is the pause between two checks; 0 means half a second. The first pauses are shorter,
	// so that a condition that is nearly met costs little time.
	Every time.Duration
	// Check returns nil if the condition is met, or else the reason why not. Its context ends with
	// the limit.
	Check func(ctx context.Context) error
	// Obstacle returns an error if something is known to keep the condition from being met. That ends the wait. It
	// is asked after every five seconds of waiting, and may be nil.
	Obstacle func(ctx context.Context) error
}

// obstacleEvery is how often Condition.Obstacle is asked.
const obstacleEvery = 5 * time.Second

// TimeoutError is returned when a condition was not met within its limit.
type TimeoutError struct {
	What   string
	Waited time.Duration
	Last   error // the result of the last check
	given  bool  // as Condition.Given
}

func (e *TimeoutError) Error() string {
	text := fmt.Sprintf("waited %s for %s: %v", e.Waited.Round(time.Second), e.What, e.Last)
	if e.given || diag.HasFix(text) {
		return text
	}
	return diag.FixBelow.Join(text, host.SlowFix)
}

func (e *TimeoutError) Unwrap() error { return e.Last }

// Permanent marks an error that does not go away by waiting. For returns it at once.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return &permanentError{err}
}

type permanentError struct{ err error }

func (e *permanentError) Error() string { return e.err.Error() }
func (e *permanentError) Unwrap() error { return e.err }

// Unless returns check with an obstacle, as in Condition. obstacle may be nil.
func Unless(obstacle, check func(context.Context) error) func(context.Context) error {
	asked := time.Now()
	return func(ctx context.Context) error {
		err := check(ctx)
		if err == nil || obstacle == nil || time.Since(asked) < obstacleEvery {
			return err
		}
		if why := obstacle(ctx); why != nil {
			return Permanent(fmt.Errorf("%w; waiting is of no use: %w", err, why))
		}
		asked = time.Now()
		return err
	}
}

// For repeats the check of c until it succeeds. If the limit passes, it returns a *TimeoutError. If
// ctx ends first, the error wraps the cause. progress may be nil; it is called with the reason
// whenever that changes.
func For(ctx context.Context, c Condition, progress func(string)) error {
	if c.Limit <= 0 {
		return fmt.Errorf("waiting for %s: no limit is set", c.What)
	}
	if c.Every <= 0 {
		c.Every = 500 * time.Millisecond
	}
	if !c.Given {
		c.Limit = Stretch(ctx, c.Limit)
	}
	c.Check = Unless(c.Obstacle, c.Check)
	start := time.Now()
	limited, cancel := While(ctx, c.Limit, c.Advanced)
	defer cancel()

	var last error
	for pause := c.Every / 8; ; pause = min(pause*3/2, c.Every) {
		err := c.Check(limited)
		var permanent *permanentError
		switch {
		case err == nil:
			return nil
		case errors.As(err, &permanent):
			return fmt.Errorf("waiting for %s: %w", c.What, permanent.err)
		case host.Lost(err): // drover does not reopen a lost SSH connection, so waiting cannot help
			return fmt.Errorf("waiting for %s: %w", c.What, err)
		}
		// A check that was canceled by the limit gives no reason. The previous error is more
		// useful.
		if cut := limited.Err() != nil && isContext(err); last == nil || !cut {
			if progress != nil && (last == nil || last.Error() != err.Error()) {
				progress(err.Error())
			}
			last = err
		}
		if Sleep(limited, jitter(pause)) != nil {
			return ended(ctx, c, time.Since(start), last)
		}
	}
}

// ended returns the error for a condition that was not met: a timeout, or a canceled context.
func ended(ctx context.Context, c Condition, waited time.Duration, last error) error {
	if ctx.Err() == nil {
		return &TimeoutError{What: c.What, Waited: waited, Last: last, given: c.Given}
	}
	return &report.StoppedWait{What: c.What, Waited: waited, Last: last, Cause: context.Cause(ctx)}
}

func isContext(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}

// jitter varies a pause by up to 10 %, so that hosts that wait for the same thing do not send their
// requests at the same moment.
func jitter(d time.Duration) time.Duration {
	spread := d / 10
	if spread <= 0 {
		return d
	}
	return d - spread + rand.N(2*spread)
}

// Sleep waits for d. It returns the cause if ctx has ended, even if d has passed too.
func Sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
	return context.Cause(ctx)
}
