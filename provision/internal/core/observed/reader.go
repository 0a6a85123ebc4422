package observed

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/lbservices"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

// Reader reads what only some commands need, when they ask for it. It uses the connections of the Collect that made it.
// Its methods are not for concurrent use; those of what they return are.
type Reader struct {
	source Source
	state  *State
	// direct is state.Access, except that it stays open while the API is down: etcd may still answer.
	direct *cluster.Client

	// What has been read; nil before.
	etcd     *Etcd
	compared bool // etcd has its Agreement
	pods     *Pods
	runs     *Runs
}

// Inventory returns the inventory as it was loaded, also with the masters that are left out.
func (r *Reader) Inventory() *inventory.Cluster { return r.source.Cluster }

// Now returns the time.
func (r *Reader) Now() time.Time { return r.source.Now() }

// Each calls read for several hosts at once, with the connection to each. A name has either a result or an error.
// Commands fail on a host that was not selected, or not reached.
func Each[T any](r *Reader, names []string, read func(fleet.Reader) (T, error)) (map[string]T, map[string]error) {
	results := make([]T, len(names))
	errs := r.source.Fleet.Each(names, func(i int, name string) (err error) {
		results[i], err = read(r.source.Fleet.Reader(name))
		return err
	})
	found, failed := map[string]T{}, map[string]error{}
	for i, name := range names {
		if errs[i] != nil {
			failed[name] = errs[i]
		} else {
			found[name] = results[i]
		}
	}
	return found, failed
}

// API returns a client of a ready API server.
func (r *Reader) API(ctx context.Context) (*kube.Client, error) { return r.state.Access.API(ctx) }

// Ready returns nil if the API server of a master is ready.
func (r *Reader) Ready(ctx context.Context, master string) error {
	return r.state.Access.Ready(ctx, master)
}

// Pods holds the cluster's pods, nodes and disruption budgets, unless Err is set.
type Pods struct {
	Load kube.Load
	Err  error
}

// Pods lists all pods, once.
func (r *Reader) Pods(ctx context.Context) Pods {
	if r.pods == nil {
		r.pods = &Pods{}
		r.pods.Load, r.pods.Err = r.state.Access.Load(ctx)
	}
	return *r.pods
}

// Services returns the Services that the BIG-IPs serve, with their ready pods.
func (r *Reader) Services(ctx context.Context) lbservices.Found {
	if len(r.source.Cluster.ServingBigIPs()) == 0 {
		return lbservices.Found{}
	}
	return lbservices.Find(ctx, r.state.Access, r.state.Etcd.Recovery.Without(r.source.Cluster)).WithPods(ctx, r.state.Access)
}

// EtcdStatus returns State.Etcd with its Status and Members, which it reads once.
func (r *Reader) EtcdStatus(ctx context.Context) Etcd {
	if r.state.Phase != identity.Existing {
		return r.state.Etcd
	}
	if r.etcd == nil {
		e := r.state.Etcd
		e.Status, e.Members, e.Disputed = agreed(ctx, r.direct)
		e.Broken = maps.Clone(e.Broken)
		for _, m := range e.Status.Members {
			if m.Answers() { // it has started since the probe
				delete(e.Broken, m.Name)
			}
		}
		r.etcd = &e
	}
	return *r.etcd
}

// Etcd is EtcdStatus with the Agreement. For that each member hashes its data, once.
func (r *Reader) Etcd(ctx context.Context) Etcd {
	e := r.EtcdStatus(ctx)
	if r.etcd != nil && !r.compared {
		e.Agreement = compare(ctx, r.direct, e)
		r.etcd, r.compared = &e, true
	}
	return e
}

// Stored returns the values below dir as one member of etcd has them, also without a quorum. It asks the member of
// that name or, for "", the first that answers.
func (r *Reader) Stored(ctx context.Context, member, dir string) ([][]byte, error) {
	for _, m := range r.EtcdStatus(ctx).Status.Members {
		if m.Err == nil && !m.Learner && (member == "" || m.Name == member) {
			c, err := r.direct.Etcd()
			if err != nil {
				return nil, err
			}
			defer c.Close()
			return c.ValuesOf(ctx, m.Member, dir)
		}
	}
	return nil, errors.New("etcd does not answer")
}

// Runs reads the history of drover runs from the masters, once. Each master has a full copy, so errors are ignored if
// any history was read.
func (r *Reader) Runs(ctx context.Context) Runs {
	if r.runs == nil {
		masters := slices.DeleteFunc(r.source.Fleet.Names(), func(name string) bool {
			return !slices.Contains(r.state.Masters, name) || r.state.Unreachable[name] != nil
		})
		all, errs := ReadRuns(ctx, r.source.Fleet, masters)
		if len(all) > 0 {
			errs = nil
		}
		r.runs = &Runs{All: all, Err: errors.Join(errs...)}
	}
	return *r.runs
}
