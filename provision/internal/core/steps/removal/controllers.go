package removal

import (
	"context"
	"fmt"
	"time"

	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/wait"
)

// controllersLimit is how long a controller manager may take to lead: the Lease of the former one has to expire, which
// takes 15 seconds, and the new one has to read the cluster.
const controllersLimit = 3 * time.Minute

// leaseRenewal is enough time to see the leader renew its Lease, which it does every two seconds.
const leaseRenewal = 5 * time.Second

// awaitControllers waits until a controller manager works, so that evicted pods leave their Services.
func (d Drain) awaitControllers(ctx context.Context, w resource.Env, node string) error {
	err := wait.For(ctx, wait.Condition{
		What: "a kube-controller-manager to work", Limit: min(max(d.Limit, leaseRenewal), wait.Stretch(ctx, controllersLimit)), Given: true, Obstacle: w.NoWrites,
		Check: w.Cluster.WithAPI((&kube.ControllerManager{Node: node}).Works),
	}, w.Waiting)
	if err != nil {
		return fmt.Errorf("%w; see `drover status`. --disable-eviction deletes the pods without it, and requests may fail", err)
	}
	return nil
}
