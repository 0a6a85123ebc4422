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
	fair := workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[ltm.Key]{Queue: &inTurn{waiting: map[string][]ltm.Key{}}})
	q := workqueue.NewTypedRateLimitingQueueWithConfig(workqueue.NewTypedItemExponentialFailureRateLimiter[ltm.Key](longest/32, longest),
		workqueue.TypedRateLimitingQueueConfig[ltm.Key]{DelayingQueue: workqueue.NewTypedDelayingQueueWithConfig(workqueue.TypedDelayingQueueConfig[ltm.Key]{Queue: fair})})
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

// inTurn is the order of a queue: the namespaces take turns, so that one with many objects delays no other.
type inTurn struct {
	namespaces []string
	waiting    map[string][]ltm.Key
	count      int
}

func (q *inTurn) Touch(ltm.Key) {}

func (q *inTurn) Len() int { return q.count }

func (q *inTurn) Push(key ltm.Key) {
	if len(q.waiting[key.Namespace]) == 0 {
		q.namespaces = append(q.namespaces, key.Namespace)
	}
	q.waiting[key.Namespace], q.count = append(q.waiting[key.Namespace], key), q.count+1
}

func (q *inTurn) Pop() ltm.Key {
	namespace := q.namespaces[0]
	keys := q.waiting[namespace]
	if q.namespaces, q.count = q.namespaces[1:], q.count-1; len(keys) > 1 {
		q.namespaces, q.waiting[namespace] = append(q.namespaces, namespace), keys[1:]
	} else {
		delete(q.waiting, namespace)
	}
	return keys[0]
}
