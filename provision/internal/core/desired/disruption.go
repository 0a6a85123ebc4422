package desired

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/wait"
)

// canStopEtcd returns the check that runs before etcd on a master is restarted: etcd must keep its quorum without
// that member. And the members must not differ: at its start, one may take the data of the other side.
func canStopEtcd(master string) func(context.Context, resource.Env) error {
	return func(ctx context.Context, w resource.Env) error {
		if err := etcdAgrees(ctx, w.Cluster); err != nil {
			return err
		}
		return waitForReplicas(ctx, func(ctx context.Context) error { return w.Cluster.CanStopEtcd(ctx, master) })
	}
}

// etcdAgrees returns an error if etcd has a quorum, and its members differ or none could be compared. A single member
// that cannot be compared stops nothing: a restart may be what it needs.
func etcdAgrees(ctx context.Context, c *cluster.Client) error {
	var members etcd.Agreement
	for range 2 { // an election may spoil one comparison
		s, err := c.EtcdStatus(ctx)
		if err != nil || len(s.Members) < 2 || !s.Quorum().Has() {
			return nil // CanStopEtcd judges these
		}
		switch members = c.CompareEtcd(ctx, s); {
		case members.Differs():
			return fmt.Errorf("%s; `drover status` says how to keep one side", members)
		case len(members.Sides) == 1:
			return nil
		}
	}
	return fmt.Errorf("%s; run this again when `drover status` can compare them", members)
}

// canStopAPIServer returns the check that runs before a master's API server is restarted: another API server must
// be ready.
func (b *builder) canStopAPIServer(master string) func(context.Context, resource.Env) error {
	var others []string
	for _, m := range b.Cluster.KubeMasters {
		if m.Name != master {
			others = append(others, m.Name)
		}
	}
	return func(ctx context.Context, w resource.Env) error {
		return waitForReplicas(ctx, func(ctx context.Context) error { return w.Cluster.CanStopAPIServer(ctx, master, others) })
	}
}

const (
	// recoveryLimit is how long etcd or the API server on the other masters may take to become healthy.
	recoveryLimit = 10 * time.Second
	// outageConfirmation is how much longer a service must be down until it counts as out of service.
	outageConfirmation = 20 * time.Second
)

// waitForReplicas polls check until one replica of etcd or the API server can be stopped safely. It returns an
// error if the replica is still needed after recoveryLimit.
//
// If the service is already down, stopping the replica does no harm, but every check until the timeout must
// confirm the outage: a single check can fail spuriously, for example during a leader election.
func waitForReplicas(ctx context.Context, check func(context.Context) error) error {
	start := time.Now()
	var needed error // the last reason why the replica is needed
	err := wait.For(ctx, wait.Condition{What: "the other replicas to be healthy", Limit: recoveryLimit + outageConfirmation, Check: func(ctx context.Context) error {
		err := check(ctx)
		if err != nil && !errors.Is(err, cluster.ErrOutOfService) {
			needed = err
		}
		if err != nil && needed != nil && time.Since(start) >= wait.Stretch(ctx, recoveryLimit) {
			return wait.Permanent(needed)
		}
		return err
	}}, nil)
	late := errors.As(err, new(*wait.TimeoutError))
	switch {
	case needed == nil && late: // every check found the service already down
		return nil
	case needed != nil && (late || errors.Is(err, needed)):
		// Return only the reason, without the waiting time.
		return fmt.Errorf("%w; repair the replicas that do not answer, then apply again; `drover status` says how", needed)
	}
	return err
}
