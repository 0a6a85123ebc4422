package cli

import (
	"cmp"
	"context"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// operateQuietly is operate for a command that prints a result of its own, and only adds files. It shows neither a plan
// nor progress, and asks nothing. Its error is that of the change that failed.
func (a *app) operateQuietly(ctx context.Context, cluster *inventory.Cluster, o operation.Operation, lock lockFlags) error {
	r := newRunner(a, cluster, runFlags{lock: lock, yes: true, stopsAtOnce: true, overview: func(plan.Plan) error { return nil }}, nil)
	defer r.close()
	p, err := r.client.Plan(ctx, o)
	if err != nil {
		return err
	}
	r.warn(p, &provision.Plan{Unreachable: p.Unreachable}) // the command's own result names those
	r.operation, r.plan = o, p
	if err := r.approveAndLock(ctx); err != nil || len(r.plan.Pending()) == 0 {
		return err
	}
	result := r.held.Apply(r.plan, noProgress{})
	if failed := result.Failed(); len(failed) > 0 {
		return cmp.Or(failed[0].Err, result.Stopped)
	}
	return result.Stopped
}

// noProgress drops the events of a run.
type noProgress struct{}

func (noProgress) Event(report.Event) {}
