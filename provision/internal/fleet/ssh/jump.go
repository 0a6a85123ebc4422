package ssh

import (
	"context"
	"errors"
	"sync"
)

// Jumps shares one connection per jump host among all hosts behind it: a bastion
// limits how many it accepts at once. The zero value is ready.
type Jumps struct {
	mu     sync.Mutex
	open   map[string]*jump // by hop.cacheKey
	closed bool
}

// jump is a connection to a jump host. ready is closed when dialing has finished.
type jump struct {
	ready chan struct{}
	link  *link
	err   error
}

// through returns a transport that dials through the jump host h.
func (j *Jumps) through(h *hop, o Options) transport {
	return func(ctx context.Context) (dialer, error) {
		l, err := j.link(ctx, h, o)
		if err != nil {
			return nil, err
		}
		return l.DialContext, nil
	}
}

// link returns the shared connection to the jump host h. The first caller dials, and the others wait for its
// result.
func (j *Jumps) link(ctx context.Context, h *hop, o Options) (*link, error) {
	for {
		j.mu.Lock()
		if j.closed {
			j.mu.Unlock()
			return nil, errors.New("the connections to jump hosts are closed")
		}
		if j.open == nil {
			j.open = map[string]*jump{}
		}
		one, found := j.open[h.cacheKey()]
		if !found {
			one = &jump{ready: make(chan struct{})}
			j.open[h.cacheKey()] = one
		}
		j.mu.Unlock()
		if !found {
			j.start(ctx, h, o, one)
		}
		select {
		case <-one.ready:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		if found && ctx.Err() == nil && errors.Is(one.err, context.Canceled) {
			continue // the caller that dialed was canceled, but this one was not
		}
		return one.link, one.err
	}
}

// start connects to the jump host. If that fails, or when the connection ends, it removes the entry from j.open, so
// that the next caller dials again.
func (j *Jumps) start(ctx context.Context, h *hop, o Options, one *jump) {
	one.link, one.err = connect(ctx, h, o, j.before(h, o))
	close(one.ready)
	if one.err != nil {
		j.forget(h, one)
		return
	}
	j.mu.Lock()
	late := j.closed // Close was called during the dial, and may have missed this connection
	j.mu.Unlock()
	if late {
		one.link.Close()
	}
	go func() {
		<-one.link.done
		j.forget(h, one)
	}()
}

// before returns the transport that reaches h: plain TCP, or a tunnel through its jump host h.via.
func (j *Jumps) before(h *hop, o Options) transport {
	if h.via == nil {
		return direct
	}
	return j.through(h.via, o)
}

func (j *Jumps) forget(h *hop, one *jump) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.open[h.cacheKey()] == one {
		delete(j.open, h.cacheKey())
	}
}

// Close closes the connections to the jump hosts, which also ends all connections tunneled through them.
func (j *Jumps) Close() error {
	j.mu.Lock()
	j.closed = true
	var links []*link
	for _, one := range j.open {
		select {
		case <-one.ready:
			if one.link != nil {
				links = append(links, one.link)
			}
		default:
		}
	}
	j.mu.Unlock()
	for _, c := range links {
		c.Close()
	}
	return nil
}
