package cluster

import (
	"context"
	"sync"
)

// coalescer merges identical concurrent API requests into one. Without it, waiting for a thousand Nodes in
// parallel would list all nodes a thousand times. The zero value is ready to use.
type coalescer struct {
	mu sync.Mutex
	// By key: the request that was sent last, and the one that is queued behind it.
	running, next map[string]*request
}

// request is one API request and its result. done is closed once answer and err are set.
type request struct {
	done   chan struct{}
	answer any
	err    error
}

// do returns the result of ask, shared among concurrent callers that pass the same key, what. A caller never
// joins a request that is already in flight, so the result reflects the caller's earlier writes.
func (q *coalescer) do(ctx context.Context, what string, ask func(context.Context) (any, error)) (any, error) {
	q.mu.Lock()
	if q.next == nil {
		q.running, q.next = map[string]*request{}, map[string]*request{}
	}
	one := q.next[what]
	if one == nil {
		one = &request{done: make(chan struct{})}
		q.next[what] = one
		// The request must survive the cancellation of the first caller, because other callers share it.
		go q.run(context.WithoutCancel(ctx), what, one, q.running[what], ask)
	}
	q.mu.Unlock()
	select {
	case <-one.done:
		return one.answer, one.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// run waits for the previous request (before) to finish and then sends the next (one). Callers that arrive
// during the wait share its result.
func (q *coalescer) run(ctx context.Context, what string, one, before *request, ask func(context.Context) (any, error)) {
	if before != nil {
		<-before.done
	}
	q.mu.Lock()
	delete(q.next, what)
	q.running[what] = one
	q.mu.Unlock()
	one.answer, one.err = ask(ctx)
	close(one.done)
}
