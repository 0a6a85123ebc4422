package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision"
)

// This file implements --deadline. It works in two steps: the command's context is canceled, so that the command
// stops in an orderly way, and shortly after the deadline the process exits even if the command still runs.

const (
	// checkDeadline is the default deadline of `drover check`.
	checkDeadline = time.Minute
	// maxReserve is the upper limit of the reserve: the time before the deadline in which a run starts no more
	// changes. Running changes get two thirds of it; the rest is for releasing the cluster-wide lock and for the
	// report.
	maxReserve = 45 * time.Second
	// overtime is how long the process may outlive its deadline.
	overtime = time.Second
)

// deadline limits the total duration of a run.
type deadline struct {
	limit time.Duration // --deadline; 0 is none
	grace time.Duration // time for running changes to finish after a stop; 0 selects the default
	over  chan struct{} // closed when Run must stop waiting for the command
	end   func()        // releases the timers
	// stretch multiplies the default deadline of check. It is nil for any other deadline.
	stretch func(factor int)
}

// DeadlineError means that a run was stopped by its deadline.
type DeadlineError struct {
	Limit time.Duration
	Early time.Duration // how long before it the run was stopped
	// Default means that --deadline was not given, and that timeout_factor stretches it.
	Default bool
}

// Timeout reports whether it is one of drover's own time limits. A host that is alive at its end is called slow.
func (e *DeadlineError) Timeout() bool { return e.Default }

func (e *DeadlineError) Error() string {
	text := fmt.Sprintf("stopped by the deadline of %s", e.Limit)
	if early := e.Early.Round(time.Second); early > 0 {
		text += fmt.Sprintf(" (%s early, to end in time)", early)
	}
	return text
}

func newDeadline() deadline { return deadline{over: make(chan struct{}), end: func() {}} }

// begin starts the timers. The command's context is canceled at the deadline, or somewhat earlier
// if the command changes hosts.
func (d *deadline) begin(c *cobra.Command) error {
	flag := c.Flags().Lookup("deadline")
	if flag != nil && flag.Changed && d.limit <= 0 {
		return usageError("--deadline=%s leaves no time: give a duration, as in 40m", d.limit)
	}
	byDefault := d.limit == 0 && c.Name() == checkName
	if byDefault {
		d.limit = checkDeadline
	}
	if d.limit == 0 {
		return nil
	}
	var reserve time.Duration
	if takesLock(c) { // the command changes hosts
		reserve = min(maxReserve, d.limit/3)
		if d.grace = reserve * 2 / 3; d.grace > time.Second {
			d.grace = d.grace.Truncate(time.Second) // it appears in messages
		}
	}
	ctx, cancel := context.WithCancelCause(c.Context())
	c.SetContext(ctx)
	stop := time.AfterFunc(d.limit-reserve, func() { cancel(&DeadlineError{d.limit, reserve, byDefault}) })
	over := time.AfterFunc(d.limit+overtime, func() { close(d.over) })
	if byDefault {
		d.stretch = func(factor int) {
			if factor > 1 && stop.Stop() {
				d.limit = checkDeadline * time.Duration(factor)
				stop.Reset(d.limit)
				over.Reset(d.limit + overtime)
			}
		}
	}
	d.end = func() {
		stop.Stop()
		over.Stop()
		cancel(nil)
	}
	return nil
}

// withDeadline adds the DeadlineError to err if the deadline has canceled ctx, so that the message names the cause.
// An error that is not printed (see quiet) is left alone.
func withDeadline(ctx context.Context, err error) error {
	var late *DeadlineError
	if quiet(err) || errors.As(err, &late) || !errors.As(context.Cause(ctx), &late) {
		return err
	}
	return fmt.Errorf("%w\n%w", err, late)
}

// stretchLimits applies the inventory's timeout_factor. It replaces the command's context, so take that afterwards.
func (a *app) stretchLimits(c *inventory.Cluster) {
	if a.command != nil {
		a.command.SetContext(provision.WithTimeoutFactor(a.command.Context(), c))
	}
	if a.deadline.stretch != nil {
		a.deadline.stretch(c.TimeoutFactor)
	}
}
