package cli

import (
	"cmp"
	"context"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision"
)

// onMasters calls do while it holds the fleet's lock, for a command that has no plan and needs only the masters. At least
// one of them must be reachable.
func onMasters[T any](ctx context.Context, a *app, cluster *inventory.Cluster, lock lockFlags, do func(*provision.Lock, provision.LockState) (T, error)) (none T, _ error) {
	r := newRunner(a, cluster, runFlags{lock: lock}, nil)
	defer r.close()
	state := r.client.ReadLock(ctx)
	if err := cmp.Or(context.Cause(ctx), r.client.RequireMaster(state)); err != nil {
		return none, err
	}
	if err := r.acquireLock(ctx, state); err != nil {
		return none, err
	}
	defer r.releaseLock()
	return do(r.held, state)
}
