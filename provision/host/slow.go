package host

import (
	"context"
	"errors"

	"github.com/droverctl/drover/inventory/diag"
)

// SlowFix is the fix for a time limit that has passed.
const SlowFix = "if the machine is only slow, raise timeout_factor in the inventory's cluster block"

// WithSlowFix adds SlowFix to the error of a time limit, unless that has a fix.
func WithSlowFix(err error) error {
	if !errors.Is(err, context.DeadlineExceeded) || diag.HasFix(err.Error()) {
		return err
	}
	return diag.WithFix(err, SlowFix)
}

// Slow reports whether err is an UnreachableError with Slow set.
func Slow(err error) bool {
	var e *UnreachableError
	return errors.As(err, &e) && e.Slow
}
