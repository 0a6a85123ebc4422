package removal

import (
	"context"
	"fmt"
	"time"

	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/internal/wait"
)

// controllersLimit is how long a controller manager may take to lead: the Lease of the former one has to expire, which
// takes 15 seconds, and the new one has to read the cluster.
const controllersLimit = 3 * time.Minute

// awaitControllers waits until a controller manager works. Without one, an evicted pod stays in its Services after it
// has ended, and nothing replaces it. None works for a while after the leader was restarted, as by an upgrade.
func (d Drain) awaitControllers(ctx context.Context, w resource.Env, node string) error {
	err := wait.For(ctx, wait.Condition{
		What: "a kube-controller-manager to work", Limit: min(d.Limit, controllersLimit), Obstacle: w.NoWrites,
		Check: func(ctx context.Context) error {
			api, err := w.Cluster.API(ctx)
			if err != nil {
				return err
			}
			return api.CordonNoticed(ctx, node)
		},
	}, w.Waiting)
	if err != nil {
		return fmt.Errorf("%w; see `drover status`. --disable-eviction deletes the pods without it, and requests may fail", err)
	}
	return nil
}
