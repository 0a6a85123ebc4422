package lock

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/droverctl/drover/provision/internal/wait"
)

// Lease is a run's time-limited hold on the cluster-wide lock. It is backed by claims, which are lock files on a
// majority of the masters that expire unless renewed. Its context is canceled when the lock is lost.
type Lease struct {
	// Epoch increases with every new holder of the lock. It is a fencing token: a host rejects changes with a lower
	// epoch than it has already seen. It is 0 for an Unfenced lease.
	Epoch uint64
	Claim Claim
	// Fresh reports that no other run has held the lock since this run read the hosts (Request.Observed), so a plan
	// made from that data is still valid.
	Fresh bool

	fleet   Fleet
	masters []Conn // the masters that granted the claim
	ctx     context.Context
	cancel  context.CancelCauseFunc
	stop    context.CancelFunc // stops the renewal
	ended   chan struct{}      // closed when the renewal has stopped
	once    sync.Once

	mu      sync.Mutex
	renewed time.Time // the start of the last renewal that a majority confirmed
	lost    error     // why the lock was lost; nil while it is held
}

// newLease returns the Lease for claims that a majority granted.
func (f Fleet) newLease(ctx context.Context, r Request, epoch uint64, won map[string]Conn, began time.Time) *Lease {
	l := &Lease{Epoch: epoch, Claim: r.Claim, fleet: f, renewed: began}
	for _, m := range f.Masters {
		if won[m.Name()] != nil {
			l.masters = append(l.masters, m)
		}
	}
	l.ctx, l.cancel = context.WithCancelCause(ctx)
	return l
}

// startRenewal starts renewing the lease until it is released. Renewal outlives ctx, because a canceled run still cleans up.
func (l *Lease) startRenewal(ctx context.Context) {
	renewal, stop := context.WithCancel(context.WithoutCancel(ctx))
	l.stop, l.ended = stop, make(chan struct{})
	go l.renew(renewal)
}

// Unfenced returns a lease without claims or fencing. It is for a cluster with so few masters left that no run can acquire the
// lock.
func Unfenced(ctx context.Context, c Claim) *Lease {
	l := &Lease{Claim: c, Fresh: true, stop: func() {}, ended: make(chan struct{})}
	close(l.ended) // there is no renewal
	l.ctx, l.cancel = context.WithCancelCause(ctx)
	return l
}

// Context returns a child of Acquire's context that is canceled when the lock is lost.
func (l *Lease) Context() context.Context { return l.ctx }

// Masters returns the masters that granted the claim.
func (l *Lease) Masters() []string {
	var names []string
	for _, m := range l.masters {
		names = append(names, m.Name())
	}
	return names
}

// margin is how long before the lease expires all writes must have ended.
func (l *Lease) margin() time.Duration { return l.fleet.TTL / 20 }

// left returns how much longer writes are allowed. The monotonic clock may stop during suspend and the wall clock may be set
// back, so it uses whichever has advanced more.
func (l *Lease) left() time.Duration {
	l.mu.Lock()
	good := l.renewed
	l.mu.Unlock()
	now := l.fleet.clock.now()
	passed := max(now.Sub(good), now.Round(0).Sub(good.Round(0)))
	return l.fleet.TTL - l.margin() - passed
}

// Check returns nil while the lock is certain to be held.
func (l *Lease) Check() error {
	if l.Epoch > 0 && l.left() <= 0 {
		l.lose(&LostError{Why: "its lease ended and could not be renewed in time"})
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lost
}

// Confirm is like Check, but asks the masters: a lock that was broken is otherwise noticed only at the next renewal.
func (l *Lease) Confirm(ctx context.Context) error {
	_, err := l.renewOnce(ctx, nil)
	return cmp.Or(l.Check(), err)
}

// lose records the loss and cancels the context. The loss is stored separately because the context may already have another
// cause.
func (l *Lease) lose(why *LostError) {
	l.mu.Lock()
	if l.lost == nil {
		l.lost = why
	}
	l.mu.Unlock()
	l.cancel(why)
}

// Permit returns a context for one write that ends before the lease expires.
func (l *Lease) Permit(ctx context.Context) (context.Context, context.CancelFunc, error) {
	if err := l.Check(); err != nil {
		return ctx, func() {}, err
	}
	if l.Epoch == 0 {
		return ctx, func() {}, nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, l.left(), &LostError{Why: "its lease was about to end"})
	return ctx, cancel, nil
}

// MarkLost ends the lease after a host has reported a higher epoch.
func (l *Lease) MarkLost(why string) { l.lose(&LostError{Why: why}) }

// renew renews the lease until the lock is lost or released: after each third of the TTL, and ten times as often after
// a failure.
func (l *Lease) renew(ctx context.Context) {
	defer close(l.ended)
	var last error
	for wait := l.fleet.TTL / 3; ; {
		if l.fleet.clock.pause(ctx, min(wait, max(l.left(), 0))) != nil {
			return
		}
		var lost bool
		if lost, last = l.renewOnce(ctx, last); lost {
			return
		}
		if wait = l.fleet.TTL / 3; last != nil {
			wait = l.fleet.TTL / 30
		}
	}
}

// renewOnce renews the lease once and reports whether the lock is lost. last is the error of the previous attempt.
func (l *Lease) renewOnce(ctx context.Context, last error) (lost bool, err error) {
	if l.left() <= 0 {
		why := "its lease ended and could not be renewed in time"
		if last != nil {
			why += fmt.Sprintf(" (%v)", last)
		}
		l.lose(&LostError{Why: why})
		return true, last
	}
	began := l.fleet.clock.now()
	if lost, err = l.renewClaims(ctx); !lost && err == nil {
		l.mu.Lock()
		l.renewed = began
		l.mu.Unlock()
	}
	return lost, err
}

// maxRejections is the number of rejected renewals after which the lock counts as lost. A single rejection may be caused by a competing
// claim that is about to be withdrawn.
const maxRejections = 3

// renewClaims renews the claim on the masters that granted it. It returns false and nil on success. taken means that the lock is lost.
func (l *Lease) renewClaims(ctx context.Context) (taken bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, max(l.left(), 0))
	defer cancel()
	for try := 1; ; try++ {
		yes, no := map[string]bool{}, map[string]bool{}
		var why string
		err = nil
		for _, r := range l.fleet.askAll(ctx, l.masters, call{verb: "renew", epoch: l.Epoch, claim: l.Claim}) {
			switch {
			case r.err != nil:
				err = r.err
			case r.result == granted:
				yes[r.conn.Name()] = true
			default:
				no[r.conn.Name()], why = true, refusal(r)
			}
		}
		if l.fleet.Majority(func(m string) bool { return yes[m] }) {
			return false, nil
		}
		// The lock is not lost while the masters that did not reject the renewal could still form a majority.
		possible := l.fleet.Majority(func(m string) bool { return l.has(m) && !no[m] })
		if possible {
			return false, fmt.Errorf("%w", orElse(err, "too few masters confirmed it"))
		}
		if try >= maxRejections {
			l.lose(&LostError{Why: why})
			return true, nil
		}
		if err := l.fleet.clock.pause(ctx, l.fleet.TTL/100); err != nil {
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

func (l *Lease) has(master string) bool {
	return slices.ContainsFunc(l.masters, func(m Conn) bool { return m.Name() == master })
}

// refusal describes why a master rejected a renewal.
func refusal(r reply) string {
	top := highest(r.entries)
	if top.Run == "" {
		return fmt.Sprintf("%s has no claim of ours any more", r.conn.Name())
	}
	return fmt.Sprintf("%s says that %s took it, with %q (epoch %d)", r.conn.Name(), top.Owner, top.Reason, top.Epoch)
}

// StopRenewal stops renewing the lease. Remaining work must finish before it expires.
func (l *Lease) StopRenewal() {
	l.stop()
	<-l.ended
}

// Release releases the lock. Claims on unreachable masters expire by themselves.
func (l *Lease) Release(ctx context.Context) {
	l.once.Do(func() {
		l.StopRenewal()
		l.lose(&LostError{Why: "it was released"}) // stop writes before another run can acquire it
		ctx, cancel := wait.WithTimeout(context.WithoutCancel(ctx), callLimit)
		defer cancel()
		l.fleet.askAll(ctx, l.masters, call{verb: "release", epoch: l.Epoch, claim: l.Claim})
	})
}
