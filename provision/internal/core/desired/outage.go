package desired

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/listing"
)

// After an outage, the API first reports the old state of nodes and pods: a node that has failed in the
// meantime still counts as Ready, and its pods as available, until the controllers notice. So if a
// plan was made while the API did not answer, a node's state only counts after a new heartbeat.

// check returns nil if the cluster meets a condition.
type check = func(ctx context.Context, c *cluster.Client) error

// readLeases returns the version of each node's lease, which changes with every heartbeat.
type readLeases = func(ctx context.Context, c *cluster.Client) (map[string]string, error)

func leaseVersions(ctx context.Context, c *cluster.Client) (map[string]string, error) {
	api, err := c.API(ctx)
	if err != nil {
		return nil, err
	}
	return api.LeaseVersions(ctx)
}

// leaseInterval is how often the leases are read. Kubelets renew them every 10 seconds.
const leaseInterval = time.Second

// afterHeartbeats returns a factory of checks. Each check fails until every node has renewed its Lease since the
// check was first called. After that, it delegates to the check in the parameter then.
func afterHeartbeats(nodes []string, read readLeases, then check) func() check {
	return func() check {
		var first map[string]string
		var readAt time.Time
		silent := nodes
		return func(ctx context.Context, c *cluster.Client) error {
			if len(silent) > 0 && time.Since(readAt) >= leaseInterval {
				now, err := read(ctx, c)
				if err != nil {
					return err
				}
				if first == nil {
					first = now
				}
				readAt = time.Now()
				silent = slices.DeleteFunc(slices.Clone(silent), func(node string) bool { return now[node] != first[node] })
			}
			if len(silent) > 0 {
				return fmt.Errorf("what the API says of %s may be old: it has heard nothing of that since it is back", listing.Short(silent, 3))
			}
			return then(ctx, c)
		}
	}
}

// podsReady returns an error if a pod of the workloads in keys is not ready on one of the hosts.
func podsReady(ctx context.Context, c *cluster.Client, hosts []string, keys []kube.Key) error {
	api, err := c.API(ctx)
	if err != nil {
		return err
	}
	pods, err := api.UnreadyPods(ctx, "", keys...)
	for _, p := range pods {
		if slices.Contains(hosts, p.Node) {
			return fmt.Errorf("pod %s/%s on %s %s", p.Namespace, p.Name, p.Node, p.Why)
		}
	}
	return err
}
