package cli

import (
	"context"
	"errors"

	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/plan/report"
)

// runExitCode returns the exit code of a run whose report was printed, as a codeError without a message, or nil for
// success. With detailed (--detailed-exitcode), a successful run that changed something exits with exitChanges.
func runExitCode(ctx context.Context, p *provision.Plan, r report.Report, detailed bool) error {
	if r.Stopped != nil { // the run ended early, as after a signal or at its deadline
		return codeError{code: exitCode(ctx, r.Stopped)}
	}
	for _, o := range r.Failed() {
		if o.Err != nil && o.Kind == report.Failed {
			return codeError{code: exitCode(ctx, o.Err)}
		}
	}
	// Failed lists every change that is not done; here, those were deferred or skipped. If hosts are unreachable,
	// they count as the cause, and planExitCode returns their exit code.
	if len(r.Failed()) > 0 && len(p.Unreachable) == 0 {
		return codeError{code: exitError}
	}
	return planExitCode(p, detailed)
}

// planExitCode returns the exit code of a plan, or of a run in which nothing failed.
func planExitCode(p *provision.Plan, detailed bool) error {
	if len(p.Unreachable) > 0 {
		return unreachableExitCode(p.Unreachable)
	}
	return changesExitCode(p, detailed)
}

// changesExitCode returns exitChanges if the plan has changes and that was asked for, and otherwise nil.
func changesExitCode(p *provision.Plan, detailed bool) error {
	if detailed && len(p.Pending()) > 0 {
		return codeError{code: exitChanges}
	}
	return nil
}

// unreachableExitCode returns the exit code for unreachable hosts that were already reported, or nil if there are none.
func unreachableExitCode(unreachable map[string]error) error {
	if len(unreachable) == 0 {
		return nil
	}
	var errs []error
	for _, err := range unreachable {
		errs = append(errs, err)
	}
	return codeError{code: exitCode(context.Background(), errors.Join(errs...))}
}
