package observed

import (
	"context"
	"sync"

	"github.com/droverctl/drover/provision/internal/cluster"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/plan"
)

// prefetch reads API objects in the background while hosts are still being probed. In a large cluster, the
// first master answers long before the last host.
type prefetch struct {
	states map[plan.ID]plan.State // valid once done is closed; omits objects that could not be read
	stop   context.CancelFunc
	done   chan struct{}
}

// prefetchAtOnce limits concurrent API requests, which compete with the host probes.
const prefetchAtOnce = 16

// prefetchObjects starts reading the desired objects from the first master's API server, with the
// credentials obtained from that master.
func (c *collector) prefetchObjects(ctx context.Context) *prefetch {
	ctx, stop := context.WithCancel(ctx)
	p := &prefetch{states: map[plan.ID]plan.State{}, stop: stop, done: make(chan struct{})}
	access := c.Source.Access(c.firstKeys, c.Cluster.KubeMasters[:1])
	access.Open()
	go func() {
		defer close(p.done)
		defer access.Close()
		p.observe(ctx, resource.Observation{Cluster: access.Snapshot()}, c.resources.Resources)
	}()
	return p
}

func (p *prefetch) observe(ctx context.Context, seen resource.Observation, wanted []resource.Resource) {
	if _, err := seen.Cluster.API(ctx); err != nil {
		return // the objects are read later, through any master
	}
	var mu sync.Mutex
	var all sync.WaitGroup
	places := make(chan struct{}, prefetchAtOnce)
	for _, r := range wanted {
		o, ok := r.(resource.Object)
		if !ok || o.UsesKeys {
			continue
		}
		places <- struct{}{}
		all.Go(func() {
			defer func() { <-places }()
			state, err := o.Observe(ctx, seen)
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			p.states[resource.ObjectID(o.Object)] = state
		})
	}
	all.Wait()
}

// end cancels the prefetch and waits for it to stop. p may be nil.
func (p *prefetch) end() {
	if p != nil {
		p.stop()
		<-p.done
	}
}

// prefetched waits for the prefetched states. It returns nil unless the first master turned out to hold the CA of an
// existing cluster, because only then is its API server known to be that of the cluster.
func (c *collector) prefetched() map[plan.ID]plan.State {
	if c.ahead == nil || c.Phase != identity.Existing || c.CAHolder != c.Cluster.KubeMasters[0].Name {
		return nil
	}
	if a := c.State.Access; len(a.Masters) > 0 && cluster.Answering(a).Name != a.Masters[0].Name { // requests to it may hang
		return nil
	}
	<-c.ahead.done
	return c.ahead.states
}
