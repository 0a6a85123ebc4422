package cli

import (
	"context"
	"errors"

	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/report"
)

// runExitCode is the exit code of a run that was told of.
func runExitCode(ctx context.Context, p *provision.Plan, r report.Report, detailed bool) error {
	if r.Stopped != nil {
		return codeError{code: exitCode(ctx, r.Stopped)}
	}
	for _, o := range r.Failed() {
		if o.Err != nil && o.Kind == report.Failed {
			return codeError{code: exitCode(ctx, o.Err)}
		}
	}
	// What was left because hosts are away is left with them.
	if len(r.Failed()) > 0 && len(p.Unreachable) == 0 {
		return codeError{code: exitError}
	}
	return planExitCode(p, detailed)
}

// planExitCode is the exit code of a run that went well as far as it could go.
func planExitCode(p *provision.Plan, detailed bool) error {
	if len(p.Unreachable) > 0 {
		return awayCode(p.Unreachable)
	}
	if detailed && len(p.Pending()) > 0 {
		return codeError{code: exitChanges}
	}
	return nil
}

// awayCode is the exit code of hosts that were left out, after all was told.
func awayCode(away map[string]error) error {
	if len(away) == 0 {
		return nil
	}
	var errs []error
	for _, err := range away {
		errs = append(errs, err)
	}
	return codeError{code: exitCode(context.Background(), errors.Join(errs...))}
}
