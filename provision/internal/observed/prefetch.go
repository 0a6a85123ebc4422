package observed

import (
	"context"
	"sync"

	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/plan"
)

// prefetch is what a cluster's API says of objects while hosts are still probed: of a thousand
// hosts the first master is known long before the last.
type prefetch struct {
	states map[plan.ID]plan.State // once done; without those that could not be observed
	stop   context.CancelFunc
	done   chan struct{}
}

// prefetchAtOnce is how many objects are asked for at once: hosts are waiting as well.
const prefetchAtOnce = 16

// prefetchObjects asks the first master's API for the objects among what is wanted, by the keys
// that the master holds.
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
		return // it is asked again, and by way of the others as well
	}
	var mu sync.Mutex
	var all sync.WaitGroup
	places := make(chan struct{}, prefetchAtOnce)
	for _, r := range wanted {
		o, ok := r.(resource.Object)
		if !ok {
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

// end stops it and waits for that; nil is none.
func (p *prefetch) end() {
	if p != nil {
		p.stop()
		<-p.done
	}
}

// prefetched is what was asked ahead, if that was asked of this cluster.
func (c *collector) prefetched() map[plan.ID]plan.State {
	if c.ahead == nil || c.Phase != identity.Existing || c.CAHolder != c.Cluster.KubeMasters[0].Name {
		return nil
	}
	<-c.ahead.done
	return c.ahead.states
}
