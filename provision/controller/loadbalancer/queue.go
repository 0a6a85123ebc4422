package loadbalancer

import (
	"context"
	"sync"
	"time"

	"k8s.io/client-go/util/workqueue"

	"github.com/droverctl/drover/provision/internal/bigip/ltm"
)

// queue has the namespaces and names of objects to look at. One object is never worked on twice at a time.
type queue struct {
	workqueue.TypedRateLimitingInterface[ltm.Key]
}

// newQueue returns a queue that ends with ctx. It waits up to longest before it retries an object.
func newQueue(ctx context.Context, longest time.Duration) queue {
	q := workqueue.NewTypedRateLimitingQueue(workqueue.NewTypedItemExponentialFailureRateLimiter[ltm.Key](longest/32, longest))
	context.AfterFunc(ctx, q.ShutDown)
	return queue{q}
}

// work calls do for each object until ctx ends, and later again for those that failed. do reports its own errors.
func (q queue) work(ctx context.Context, workers int, do func(context.Context, ltm.Key) (done bool)) {
	var all sync.WaitGroup
	for range workers {
		all.Go(func() {
			for {
				key, over := q.Get()
				if over || ctx.Err() != nil {
					return
				}
				if do(ctx, key) {
					q.Forget(key)
				} else {
					q.AddRateLimited(key)
				}
				q.Done(key)
			}
		})
	}
	all.Wait()
}
