package cli

import (
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/operation"
)

// betweenStages is how long a command waits for another run that took the lock between two stages. That run may
// restart all services.
const betweenStages = 30 * time.Minute

// operateInStages is like operate for a command that takes several plans. stage returns the operation for the next one,
// and goesOn reports whether another follows a plan that was applied. The approval of the first plan covers all. With
// run.readOnly it only shows the first.
func (a *app) operateInStages(c *cobra.Command, cluster *inventory.Cluster, stage func() operation.Operation, run runFlags, goesOn func(*provision.Plan) bool) error {
	var changed error
	for {
		r, err := planOperation(c.Context(), a, cluster, stage(), run)
		if err != nil {
			return err
		}
		if run.readOnly {
			defer r.close()
			return r.preview(c)
		}
		err = r.apply(c.Context())
		r.close()
		if r.complete && r.plan.Continues() && len(r.plan.Unreachable) > 0 {
			err = changesExitCode(r.plan, r.detailed) // the next plan looks for these hosts again
		}
		// With --detailed-exitcode, a successful stage returns exitChanges.
		if code := (codeError{}); errors.As(err, &code) && code.code == exitChanges {
			changed, err = err, nil
		}
		if err != nil {
			return err
		}
		if !goesOn(r.plan) {
			return changed
		}
		run.yes, run.lock.wait = true, max(run.lock.wait, betweenStages)
	}
}

// preview prints the plan and what would stop it. Like `drover plan`, it returns exitChanges if there are changes.
func (r *runner) preview(c *cobra.Command) error {
	if err := r.previewChecks(c.Context(), strings.TrimPrefix(c.CommandPath(), c.Root().Name()+" ")); err != nil {
		return err
	}
	if err := r.app.view.Plan(r.plan.Plan, view.Text); err != nil {
		return err
	}
	return planExitCode(r.plan, true)
}
