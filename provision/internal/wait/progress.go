package wait

import (
	"context"
	"fmt"
	"time"
)

const (
	// looksPerLimit is how often progress is asked for within one limit. Work that ends soon is never asked.
	looksPerLimit = 4
	// maxLimits ends even work that always shows progress, which may be that of others on the host.
	maxLimits = 30
)

// While returns a context that ends when limit has passed without progress. advanced reports whether there was any
// since its last call; nil makes a plain timeout. The caller stretches limit. The cause wraps
// context.DeadlineExceeded.
func While(ctx context.Context, limit time.Duration, advanced func(context.Context) bool) (context.Context, context.CancelFunc) {
	if advanced == nil {
		return context.WithTimeoutCause(ctx, limit, fmt.Errorf("timed out after %s: %w", limit, context.DeadlineExceeded))
	}
	ctx, end := While(ctx, maxLimits*limit, nil)
	ctx, cancel := context.WithCancelCause(ctx)
	stalled := time.AfterFunc(limit, func() { cancel(lateError("no progress for " + limit.String())) })
	go func() {
		defer stalled.Stop()
		for Sleep(ctx, limit/looksPerLimit) == nil {
			if advanced(ctx) {
				stalled.Reset(limit)
			}
		}
	}()
	return ctx, end
}
