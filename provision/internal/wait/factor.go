package wait

import (
	"context"
	"time"
)

// Factor multiplies time limits. It is the inventory's timeout_factor; 0 counts as 1.
type Factor int

// Times returns the stretched limit.
func (f Factor) Times(limit time.Duration) time.Duration { return limit * time.Duration(max(f, 1)) }

type factorKey struct{}

// WithFactor returns a context under which this package stretches limits by f.
func WithFactor(ctx context.Context, f Factor) context.Context {
	return context.WithValue(ctx, factorKey{}, f)
}

// FactorOf returns the factor of ctx. It is at least 1.
func FactorOf(ctx context.Context) Factor {
	f, _ := ctx.Value(factorKey{}).(Factor)
	return max(f, 1)
}

// Stretch multiplies a limit by the factor of ctx. The limits of a Condition and of a host.Cmd do not need it.
func Stretch(ctx context.Context, limit time.Duration) time.Duration {
	return FactorOf(ctx).Times(limit)
}

// WithTimeout is context.WithTimeout with a stretched limit.
func WithTimeout(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, Stretch(ctx, limit))
}

// WithTimeoutCause is WithTimeout with a cause: the text, such as "no answer within", and the stretched limit.
func WithTimeoutCause(ctx context.Context, limit time.Duration, text string) (context.Context, context.CancelFunc) {
	limit = Stretch(ctx, limit)
	return context.WithTimeoutCause(ctx, limit, lateError(text+" "+limit.String()))
}

type lateError string

func (e lateError) Error() string { return string(e) }
func (e lateError) Unwrap() error { return context.DeadlineExceeded }
