package lock

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/wait"
)

// Request holds the parameters for acquiring the cluster lock. A drover run acquires it by writing a claim
// file on a majority of the masters. Each claim has an epoch, a number that increases with every new
// holder.
type Request struct {
	Claim // identifies the requesting run
	// Observed is the state of the lock when the hosts were read for the plan. The first attempt is above all its epochs.
	Observed Observation
	// Wait is how long to wait for another run to release the lock.
	Wait time.Duration
	// Break lists the IDs of runs whose claims are overridden even though they have not expired.
	Break []string
	// Waiting is called once with the holder that is being waited for. It may be nil.
	Waiting func(*BusyError)
}

const (
	// withdrawTime is how long a run that failed to get a majority may take to withdraw its claims.
	withdrawTime = 3 * time.Second
	// maxRetryDelay is the longest pause between two attempts.
	maxRetryDelay = time.Second
)

// Acquire acquires the lock and starts renewing it. If another run holds it, the error is a *BusyError.
func (f Fleet) Acquire(ctx context.Context, r Request) (*Lease, error) {
	h, err := f.withDefaults().acquire(ctx, r)
	if err == nil {
		h.startRenewal(ctx)
	}
	return h, err
}

// acquire acquires the lock without starting the renewal.
func (f Fleet) acquire(ctx context.Context, r Request) (*Lease, error) {
	start, epoch, override, notified := f.clock.now(), r.Observed.next(), r.Break, false
	for {
		began := f.clock.now()
		replies := f.claim(ctx, call{verb: "take", epoch: epoch, override: override, claim: r.Claim})
		won, rival, top, errs := f.count(replies)
		waited := f.clock.now().Sub(start)
		if f.Majority(func(m string) bool { return won[m] != nil }) {
			l := f.newLease(ctx, r, epoch, won, began)
			l.Fresh = r.Observed.isLatest(epoch, replies)
			return l, nil
		}
		f.withdraw(ctx, replies, call{verb: "withdraw", epoch: epoch, claim: r.Claim})
		if err := ctx.Err(); err != nil {
			return nil, context.Cause(ctx)
		}
		rejections := refusals(replies)
		// If neither another run's claim nor an outdated epoch explains the failure, too few masters are available.
		// Rejections are retried for a while, because the conflicting claim may have been withdrawn before the master
		// listed its claims.
		if rival == nil && top < epoch && (len(rejections) == 0 || waited >= max(r.Wait, withdrawTime)) {
			return nil, &NoQuorumError{Have: len(won), Of: max(len(f.Declared), len(f.Actual)), Errs: slices.Concat(errs, rejections, f.Unreachable)}
		}
		if len(r.Break) > 0 && (rival != nil || top >= epoch) {
			return nil, diag.WithFix(errors.New("the fleet's lock was taken by another drover just now, and is not broken"),
				"check the holder with `drover lock show`, and decide again")
		}
		if top >= epoch {
			epoch = top + 1
		}
		if rival != nil {
			rival.Waited = waited
			switch {
			case rival.Dead(): // its process ran on this machine and has exited
				override = []string{rival.Run}
				continue
			case rival.Waited >= r.Wait && (rival.Waited >= withdrawTime || f.holdsLock(ctx, rival)):
				return nil, rival
			case r.Waiting != nil && !notified && rival.Waited >= withdrawTime:
				notified = true
				r.Waiting(rival)
			}
		}
		if err := f.clock.pause(ctx, maxRetryDelay/10+rand.N(maxRetryDelay*9/10)); err != nil {
			return nil, err
		}
	}
}

// claim claims the first master that answers and, if that succeeds, the others concurrently. Competing runs therefore collide on
// the first master, and the loser has nothing to withdraw.
func (f Fleet) claim(ctx context.Context, c call) []reply {
	var out []reply
	for i, m := range f.Masters {
		a, err := f.ask(ctx, m, c)
		out = append(out, reply{m, a, err})
		if err == nil && a.result == granted {
			return append(out, f.askAll(ctx, f.Masters[i+1:], c)...)
		}
		if err == nil {
			return out
		}
	}
	return out
}

// count tallies the replies. won holds the masters that granted the claim. From the masters that rejected it, rival is
// the valid claim with the most time left, or nil, and top is the highest epoch. errs holds the failed calls.
func (f Fleet) count(replies []reply) (won map[string]Conn, rival *BusyError, top uint64, errs []error) {
	won = map[string]Conn{}
	for _, r := range replies {
		if r.err != nil {
			errs = append(errs, r.err)
			continue
		}
		if r.result == granted {
			won[r.conn.Name()] = r.conn
			continue
		}
		top = max(top, highest(r.entries).Epoch)
		for _, e := range r.entries {
			if !e.Free() && (rival == nil || e.Left > rival.Left) {
				rival = &BusyError{Entry: e, Master: r.conn.Name()}
			}
		}
	}
	return won, rival, top, errs
}

// refusals returns an error for each master that rejected the claim.
func refusals(replies []reply) (errs []error) {
	for _, r := range replies {
		if r.err == nil && r.result != granted {
			errs = append(errs, fmt.Errorf("%s says %q, and shows no claim that is in the way", r.conn.Name(), r.result))
		}
	}
	return errs
}

// withdraw withdraws a claim, also from masters that did not answer and may have granted it. A claim that cannot be withdrawn
// expires.
func (f Fleet) withdraw(ctx context.Context, replies []reply, c call) {
	var to []Conn
	for _, r := range replies {
		if r.err != nil || r.result == granted {
			to = append(to, r.conn)
		}
	}
	ctx, cancel := wait.WithTimeout(context.WithoutCancel(ctx), callLimit)
	defer cancel()
	f.askAll(ctx, to, c)
}

// holdsLock reports whether the other run holds the lock, rather than still competing for it.
func (f Fleet) holdsLock(ctx context.Context, rival *BusyError) bool {
	if rival.Age >= withdrawTime {
		return true
	}
	s := f.Show(ctx)
	return s.Held && s.Entry.Run == rival.Run
}
