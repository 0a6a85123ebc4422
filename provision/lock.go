package provision

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/droverctl/drover/provision/internal/core/steps/reset"
	"github.com/droverctl/drover/provision/internal/fleet/history"
	"github.com/droverctl/drover/provision/internal/fleet/lock"
	"github.com/droverctl/drover/provision/internal/wait"
)

type (
	// LockBusyError means that another run holds the fleet lock; see Lock.
	LockBusyError = lock.BusyError
	// LockLostError means that a run was stopped because it lost the lock.
	LockLostError = lock.LostError
	// LockNoQuorumError means that too few masters answered to acquire the lock.
	LockNoQuorumError = lock.NoQuorumError
	// LockEntry is a claim: the record on a master that identifies the run holding or acquiring the lock.
	LockEntry = lock.Entry
)

// LockRequest says how to acquire the lock.
type LockRequest struct {
	Reason string // the command that needs the lock
	// Wait is how long to wait for another run to release the lock.
	Wait time.Duration
	// Waiting is called once when the wait begins. It may be nil.
	Waiting func(*LockBusyError)
	// Lease is how long the lock is valid without renewal. 0 means two minutes, times timeout_factor.
	Lease time.Duration
	// Without allows the run to proceed without the lock if too few masters are left for a quorum.
	Without bool
	// Break lists the IDs of runs from which the lock is taken by force.
	Break []string
}

// Lock is this run's hold on the fleet lock: a cluster-wide lease, stored on a quorum of the masters, that
// keeps two drover runs from making changes at once. Changing a host requires a Lock.
type Lock struct {
	client  *Client
	lease   *lock.Lease
	run     history.Run   // this run's entry in the run history on the masters
	started chan struct{} // closed once the history has the run's start; nil until the run starts

	mu         sync.Mutex
	resetHosts []string // hosts that this run has reset; Release deletes the lock's files from them
}

// LockBasis is what a run has read from the masters before it acquires the lock: a *Plan or a LockState. It lets
// the run detect whether another run has held the lock since.
type LockBasis interface {
	// lockMasters returns the masters that store the lock.
	lockMasters(*Client) lock.Fleet
	// lastHolder returns what masters and hosts showed about the latest holder of the lock.
	lastHolder(context.Context, *Client) lock.Observation
}

// Lock acquires the fleet lock. The caller releases it.
func (c *Client) Lock(ctx context.Context, basis LockBasis, r LockRequest) (*Lock, error) {
	claim := lock.NewClaim(newRunID(), r.Reason)
	claim.Since, claim.Inventory = c.options.Now(), digestOf(c.cluster)
	masters := basis.lockMasters(c)
	// The calls that renew the lease are stretched, so it is too: one master that hangs must not use it up.
	masters.TTL = cmp.Or(r.Lease, wait.Stretch(ctx, lock.DefaultTTL))
	lease, err := masters.Acquire(ctx, lock.Request{Claim: claim, Observed: basis.lastHolder(ctx, c), Wait: r.Wait, Break: r.Break, Waiting: r.Waiting})
	if few := (*LockNoQuorumError)(nil); r.Without && errors.As(err, &few) {
		lease, err = lock.Unfenced(ctx, claim), nil
	}
	if err != nil {
		return nil, err
	}
	c.lock = &Lock{client: c, lease: lease, run: history.Run{
		SchemaVersion: 1, Run: claim.Run, Epoch: lease.Epoch, Owner: claim.Owner, Command: r.Reason,
		Inventory: claim.Inventory, Began: claim.Since, Outcome: history.Begun,
	}}
	return c.lock, nil
}

func newRunID() string {
	id := make([]byte, 8)
	rand.Read(id)
	return hex.EncodeToString(id)
}

// Context is canceled when the run is stopped or the lock is lost.
func (l *Lock) Context() context.Context { return l.lease.Context() }

// Stale reports whether another run may have changed the cluster since the plan was made. The plan is current if no
// other run has held the lock since (Fresh), or if it was made while this lock was held.
func (l *Lock) Stale(p *Plan) bool { return !l.lease.Fresh && p.madeUnder != l }

// Behind reports whether a plan that was made under this lock has found a host whose epoch is not below the lock's. If
// the masters confirm the lock, that epoch is from before it: the caller releases the lock and takes a new one. If they
// do not, it may be a later holder's, and the error ends the run. Call it before the first change.
func (l *Lock) Behind(p *Plan) (bool, error) {
	if l.lease.Epoch == 0 || p.found.State.HostEpoch() < l.lease.Epoch {
		return false, nil
	}
	return true, l.lease.Confirm(l.Context())
}

// recordTimeout limits recording a run and releasing the lock, which also happen after a run was stopped.
const recordTimeout = 20 * time.Second

// Release records how the run ended, deletes the lock's files from hosts that were reset, and releases the lock.
func (l *Lock) Release() {
	ctx, cancel := wait.WithTimeout(context.WithoutCancel(l.Context()), recordTimeout)
	defer cancel()
	if l.started != nil {
		l.recordEnd(ctx)
	}
	l.lease.StopRenewal()
	if hosts := l.client.fleet; l.lease.Check() == nil { // otherwise the files may belong to another run
		hosts.Each(l.resetHosts, func(_ int, name string) error { return reset.Forget(ctx, hosts.Claims(name)) })
	}
	l.lease.Release(ctx)
}

// Fence makes all hosts reject further changes from earlier holders of the lock. It returns the error of each
// host on which that failed.
func (l *Lock) Fence(s LockState) map[string]error {
	l.recordStart()
	failed := maps.Clone(s.unconnected)
	maps.Copy(failed, l.client.fleet.FenceEarlierRuns(l.lease))
	l.run.Outcome = history.Done
	return failed
}
