package lock

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"
)

// Lease is the lock while it is held. Its context ends when it is lost.
type Lease struct {
	Epoch uint64 // 0 of one that is not fenced
	Claim Claim
	// Fresh reports that nobody held the lock since the look that Request.Seen is of,
	// nor at it: what was seen then is still so.
	Fresh bool

	fleet   Fleet
	masters []Conn
	ctx     context.Context
	cancel  context.CancelCauseFunc
	stop    context.CancelFunc // of the renewal
	ended   chan struct{}      // it has
	once    sync.Once

	mu   sync.Mutex
	good time.Time // when the last renewal began that enough masters confirmed
	lost error     // why it was lost; nil while it was not
}

// hold is what was taken.
func (f Fleet) hold(ctx context.Context, r Request, epoch uint64, won map[string]Conn, began time.Time) *Lease {
	h := &Lease{
		Epoch: epoch, Claim: r.Claim, Fresh: !r.Observed.Held && epoch == r.Observed.Epoch+1,
		fleet: f, good: began,
	}
	for _, m := range f.Masters {
		if won[m.Name()] != nil {
			h.masters = append(h.masters, m)
		}
	}
	h.ctx, h.cancel = context.WithCancelCause(ctx)
	return h
}

// keep begins to renew it. The run may be stopped and still clean up: the lease is
// renewed until it is given back.
func (h *Lease) keep(ctx context.Context) {
	renewal, stop := context.WithCancel(context.WithoutCancel(ctx))
	h.stop, h.ended = stop, make(chan struct{})
	go h.renew(renewal)
}

// Unfenced is for a run beside which no other can have the lock, because too few masters are
// left. It claims nothing, and holds off nothing.
func Unfenced(ctx context.Context, c Claim) *Lease {
	h := &Lease{Claim: c, Fresh: true, stop: func() {}, ended: make(chan struct{})}
	close(h.ended) // there is no renewal
	h.ctx, h.cancel = context.WithCancelCause(ctx)
	return h
}

// Context ends with the one the lock was taken in, and when the lock is lost.
func (h *Lease) Context() context.Context { return h.ctx }

// Masters are those that have the claim.
func (h *Lease) Masters() []string {
	var names []string
	for _, m := range h.masters {
		names = append(names, m.Name())
	}
	return names
}

// margin is how long before the lease's end nothing may be under way any more.
func (h *Lease) margin() time.Duration { return h.fleet.TTL / 20 }

// left is how long something may be written yet. The monotonic clock may stand
// still while a machine sleeps, and the other one may be set: what has passed is
// what the faster of the two says.
func (h *Lease) left() time.Duration {
	h.mu.Lock()
	good := h.good
	h.mu.Unlock()
	now := h.fleet.clock.now()
	passed := max(now.Sub(good), now.Round(0).Sub(good.Round(0)))
	return h.fleet.TTL - h.margin() - passed
}

// Check is nil while the lock is held for certain.
func (h *Lease) Check() error {
	if h.Epoch > 0 && h.left() <= 0 {
		h.lose(&LostError{Why: "its lease ended and could not be renewed in time"})
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.lost
}

// lose ends it. The run may have been stopped before, for a reason of its own.
func (h *Lease) lose(why *LostError) {
	h.mu.Lock()
	if h.lost == nil {
		h.lost = why
	}
	h.mu.Unlock()
	h.cancel(why)
}

// Permit is a context for one write: it ends before the lease does.
func (h *Lease) Permit(ctx context.Context) (context.Context, context.CancelFunc, error) {
	if err := h.Check(); err != nil {
		return ctx, func() {}, err
	}
	if h.Epoch == 0 {
		return ctx, func() {}, nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, h.left(), &LostError{Why: "its lease was about to end"})
	return ctx, cancel, nil
}

// MarkLost says that a host knows a later holder.
func (h *Lease) MarkLost(why string) { h.lose(&LostError{Why: why}) }

// renew renews the lease until the lock is lost or given back.
func (h *Lease) renew(ctx context.Context) {
	defer close(h.ended)
	var last error
	for wait := h.fleet.TTL / 3; ; {
		if h.fleet.clock.pause(ctx, min(wait, max(h.left(), 0))) != nil {
			return
		}
		var lost bool
		if lost, last = h.again(ctx, last); lost {
			return
		}
		if wait = h.fleet.TTL / 3; last != nil {
			wait = h.fleet.TTL / 30
		}
	}
}

// again renews it once, and tells whether it is lost. last is what went wrong the
// last time.
func (h *Lease) again(ctx context.Context, last error) (lost bool, err error) {
	if h.left() <= 0 {
		why := "its lease ended and could not be renewed in time"
		if last != nil {
			why += fmt.Sprintf(" (%v)", last)
		}
		h.lose(&LostError{Why: why})
		return true, last
	}
	began := h.fleet.clock.now()
	if lost, err = h.round(ctx); !lost && err == nil {
		h.mu.Lock()
		h.good = began
		h.mu.Unlock()
	}
	return lost, err
}

// doubts is how often a master says that another has the lock before that is
// believed: it may be somebody who finds out that it is held, and withdraws.
const doubts = 3

// round renews the lease once, on all masters that have it. It has gone well when
// error is nil; taken says that the lock is somebody else's.
func (h *Lease) round(ctx context.Context) (taken bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, max(h.left(), 0))
	defer cancel()
	for try := 1; ; try++ {
		yes, no := map[string]bool{}, map[string]bool{}
		var why string
		err = nil
		for _, r := range h.fleet.askAll(ctx, h.masters, call{verb: "renew", epoch: h.Epoch, claim: h.Claim}) {
			switch {
			case r.err != nil:
				err = r.err
			case r.verdict == granted:
				yes[r.conn.Name()] = true
			default:
				no[r.conn.Name()], why = true, refusal(r)
			}
		}
		if h.fleet.Majority(func(m string) bool { return yes[m] }) {
			return false, nil
		}
		possible := h.fleet.Majority(func(m string) bool { return h.has(m) && !no[m] })
		if possible {
			return false, fmt.Errorf("%w", orElse(err, "too few masters confirmed it"))
		}
		if try >= doubts {
			h.lose(&LostError{Why: why})
			return true, nil
		}
		if err := h.fleet.clock.pause(ctx, h.fleet.TTL/100); err != nil {
			return false, err
		}
	}
}

func orElse(err error, text string) error {
	if err != nil {
		return err
	}
	return fmt.Errorf("%s", text)
}

func (h *Lease) has(master string) bool {
	return slices.ContainsFunc(h.masters, func(m Conn) bool { return m.Name() == master })
}

// refusal is why a master does not renew.
func refusal(r reply) string {
	top := highest(r.entries)
	if top.Run == "" {
		return fmt.Sprintf("%s has no claim of ours any more", r.conn.Name())
	}
	return fmt.Sprintf("%s says that %s took it, with %q (epoch %d)", r.conn.Name(), top.Owner, top.Reason, top.Epoch)
}

// StopRenewal ends the renewal: what is left to be done is done within the lease.
func (h *Lease) StopRenewal() {
	h.stop()
	<-h.ended
}

// Release gives the lock back. What cannot be told ends with its lease.
func (h *Lease) Release(ctx context.Context) {
	h.once.Do(func() {
		h.StopRenewal()
		h.lose(&LostError{Why: "it was given back"}) // before the next one has it
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callLimit)
		defer cancel()
		h.fleet.askAll(ctx, h.masters, call{verb: "release", epoch: h.Epoch, claim: h.Claim})
	})
}
