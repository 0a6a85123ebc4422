package engine

import (
	"context"
	"slices"
	"sync"
)

// slots is a priority semaphore that limits the number of concurrent changes. A free slot goes to the change
// with the highest rank, which is the length of the longest chain of changes that wait for it, because that
// chain determines the duration of the run.
type slots struct {
	mu    sync.Mutex
	free  int
	added int // number of slots added by grow
	// expected is the number of changes that must arrive before the first one starts. It ensures that
	// the initial changes are started by rank, not by order of arrival.
	expected int
	waiting  []*waiter
}

type waiter struct {
	rank  int
	ready chan struct{} // closed when it has a slot
}

// acquire waits for a slot.
func (p *slots) acquire(ctx context.Context, rank int) error {
	w := &waiter{rank: rank, ready: make(chan struct{})}
	p.mu.Lock()
	p.waiting = append(p.waiting, w)
	p.expected--
	p.assign()
	p.mu.Unlock()
	select {
	case <-w.ready:
		return nil
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.waiting, w); i >= 0 {
		p.waiting = slices.Delete(p.waiting, i, i+1)
	} else { // a slot was assigned just as ctx ended, so give it back
		p.free++
		p.assign()
	}
	return context.Cause(ctx)
}

// release frees a slot.
func (p *slots) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free++
	p.assign()
}

// grow adds a slot, up to a total of limit. It assumes that the semaphore started with one slot.
func (p *slots) grow(limit int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.added+1 < limit {
		p.added++
		p.free++
		p.assign()
	}
}

// assign assigns the free slots. With equal ranks, the first in the queue goes first.
func (p *slots) assign() {
	for p.expected <= 0 && p.free > 0 && len(p.waiting) > 0 {
		first := 0
		for i, w := range p.waiting {
			if w.rank > p.waiting[first].rank {
				first = i
			}
		}
		close(p.waiting[first].ready)
		p.waiting = slices.Delete(p.waiting, first, first+1)
		p.free--
	}
}
