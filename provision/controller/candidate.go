package controller

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/droverctl/drover/provision/internal/wait"
)

// candidate stands for election again and again, and can resign.
type candidate struct {
	pause time.Duration // how long it stays out of elections after it has resigned
	end   atomic.Pointer[context.CancelCauseFunc]
}

var errResigned = errors.New("resigned")

// stand calls elect until ctx ends. elect waits for the Lease, and returns when it is lost or its context ends.
func (c *candidate) stand(ctx context.Context, elect func(context.Context)) {
	for ctx.Err() == nil {
		term, end := context.WithCancelCause(ctx)
		c.end.Store(&end)
		elect(term)
		if end(nil); errors.Is(context.Cause(term), errResigned) {
			_ = wait.Sleep(ctx, c.pause) // the loop ends with ctx
		}
	}
}

// resign ends the current term.
func (c *candidate) resign() {
	if end := c.end.Load(); end != nil {
		(*end)(errResigned)
	}
}
