package observed

import (
	"context"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/fleet"
)

// ReadOnly returns a Source, through which a cluster's state is read, that refuses all writes to the Kubernetes API and
// to etcd. The caller must close Source.Fleet, the SSH connections to the hosts.
func ReadOnly(c *inventory.Cluster, o fleet.Options) Source {
	if o.Now == nil {
		o.Now = time.Now
	}
	refuse := func(ctx context.Context) (context.Context, context.CancelFunc, error) {
		return ctx, func() {}, fleet.ErrNotLocked
	}
	return Source{Cluster: c, Fleet: fleet.New(c, o), Now: o.Now, Permit: refuse}
}
