package observed

import (
	"context"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/fleet"
)

// ReadOnly returns a source that refuses all writes to the API and to etcd. The caller closes its fleet.
func ReadOnly(c *inventory.Cluster, o fleet.Options) Source {
	if o.Now == nil {
		o.Now = time.Now
	}
	refuse := func(ctx context.Context) (context.Context, context.CancelFunc, error) {
		return ctx, func() {}, fleet.ErrNotLocked
	}
	return Source{Cluster: c, Fleet: fleet.New(c, o), Now: o.Now, Permit: refuse}
}
