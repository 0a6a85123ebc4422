package provision

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/history"
	"github.com/droverctl/drover/provision/internal/lock"
	"github.com/droverctl/drover/provision/internal/reset"
)

// LockBusyError says that another drover holds the fleet's lock, LockLostError why
// a run that held it was stopped, LockTooFewError that too few masters answer.
type (
	LockBusyError   = lock.BusyError
	LockLostError   = lock.LostError
	LockTooFewError = lock.NoQuorumError
	// LockEntry is a claim of the lock as a master has it.
	LockEntry = lock.Entry
)

// LockRequest is how the lock is to be taken.
type LockRequest struct {
	Reason string // the command
	// Wait is how long another may hold it before that is an error.
	Wait time.Duration
	// Waiting is told once who is waited for; may be nil.
	Waiting func(*LockBusyError)
	// Lease is how long it is good without being renewed; 0 is two minutes.
	Lease time.Duration
	// Without goes on without the lock where too few masters are left for any run to have it.
	Without bool

	seize []string // the runs that it is taken from
}

// Lock is the fleet's lock while a session holds it. Only with it is anything
// changed.
type Lock struct {
	// Fresh reports that nobody can have changed anything since the session looked.
	Fresh bool

	session *Session
	held    *lock.Lease
	run     history.Run
	begun   <-chan struct{} // closed when the masters were told; nil until it begins
}

// Moved reports whether somebody else holds the fleet's lock, or has held it since the
// look, so that the look may have come upon half of a change. It changes nothing.
func (s *Session) Moved(ctx context.Context) bool {
	had, now := s.had(), s.fleetLock(0).Show(ctx)
	return now.Held || now.Entry.Epoch > had.Epoch || had.Held && now.Entry.Released
}

// had is who had the lock at the look. When that was this run, nobody else had.
func (s *Session) had() lock.Observation {
	seen := lock.Observe(s.claims()...)
	seen.Held = seen.Held && (s.holding == nil || s.holding.Epoch != seen.Epoch)
	return seen
}

// Lock takes the fleet's lock, or says who holds it. From then on the session's
// changes are under it; it has to be released.
func (s *Session) Lock(ctx context.Context, r LockRequest) (*Lock, error) {
	return s.lock(ctx, r, s.had())
}

// claims are the texts that the look brought of the masters' claims.
func (s *Session) claims() (texts []map[string]string) {
	for _, m := range s.Cluster.KubeMasters {
		texts = append(texts, s.state.Probes[m.Name].Texts)
	}
	for _, n := range s.proposal.Leaving {
		if n.Master && !n.Named {
			texts = append(texts, s.state.Probes[n.Name].Texts)
		}
	}
	return texts
}

func (s *Session) lock(ctx context.Context, r LockRequest, seen lock.Observation) (*Lock, error) {
	me := lock.NewClaim(newRunID(), r.Reason)
	me.Since, me.Inventory = s.options.Now(), digestOf(s.given)
	held, err := s.fleetLock(r.Lease).Acquire(ctx, lock.Request{Claim: me, Observed: seen, Wait: r.Wait, Break: r.seize, Waiting: r.Waiting})
	if few := (*LockTooFewError)(nil); r.Without && errors.As(err, &few) {
		held, err = lock.Unfenced(ctx, me), nil
	}
	if err != nil {
		return nil, err
	}
	s.holding = held
	return &Lock{Fresh: held.Fresh, session: s, held: held, run: history.Run{
		SchemaVersion: 1, Run: me.Run, Epoch: held.Epoch, Owner: me.Owner, Command: r.Reason,
		Inventory: me.Inventory, Began: me.Since, Outcome: history.Begun,
	}}, nil
}

// begin has the masters remember that the run begins with what it is to do. One that
// comes to nothing under the lock is not remembered: whoever reads what runs were at
// would take what it was to do for done, or for ended.
func (l *Lock) begin() {
	l.run.Gone, l.run.Leaving = l.session.toGo(), l.session.departing()
	hosts := l.session.fleet
	begun := make(chan struct{})
	l.begun = begun
	go func() { // Release waits for it
		defer close(begun)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(l.held.Context()), lockLimit)
		defer cancel()
		remember(ctx, hosts, l.held, l.held.Masters(), l.run)
	}()
}

// newRunID names a run.
func newRunID() string {
	id := make([]byte, 8)
	rand.Read(id)
	return hex.EncodeToString(id)
}

// fleetLock is where the lock is. A master that was reached decides, and so do those
// that are masters now, whatever the inventory says.
func (s *Session) fleetLock(lease time.Duration) lock.Fleet {
	f := lock.Fleet{TTL: lease, Quorum: lock.Quorum{Actual: s.state.Masters}}
	for _, m := range s.Cluster.KubeMasters {
		f.Declared = append(f.Declared, m.Name)
		if s.fleet.Connected(m.Name) && s.Away[m.Name] == nil {
			f.Masters = append(f.Masters, s.fleet.Claims(m.Name))
		} else if why := cmp.Or(s.Away[m.Name], s.state.Unreachable[m.Name]); why != nil {
			f.Unreachable = append(f.Unreachable, why)
		}
	}
	for _, n := range s.proposal.Leaving { // a master decides for as long as it is one
		if n.Master && !n.Named && n.Reached {
			f.Masters = append(f.Masters, s.fleet.Claims(n.Name))
		}
	}
	return f
}

// permit is asked before anything is written to the API or to etcd.
func (s *Session) permit(ctx context.Context) (context.Context, context.CancelFunc, error) {
	if s.holding == nil {
		return ctx, func() {}, fleet.ErrNotLocked
	}
	return s.holding.Permit(ctx)
}

// Context ends when the run is stopped, and when the lock is lost.
func (l *Lock) Context() context.Context { return l.held.Context() }

// Masters are those that have the lock.
func (l *Lock) Masters() []string { return l.held.Masters() }

// Release gives the lock back, and has the masters remember how a run ended that
// began. From hosts that were reset the last traces go as well, of the lock itself.
func (l *Lock) Release(outcome Outcome) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(l.held.Context()), lockLimit)
	defer cancel()
	wiped := l.session.wiped
	if l.begun != nil { // else it came to nothing
		<-l.begun
		l.remember(ctx, outcome, wiped)
	}
	l.held.StopRenewal()
	if l.held.Check() == nil { // else what is there may be another's
		l.session.fleet.Each(wiped, func(_ int, name string) error { return reset.Forget(ctx, l.session.fleet.Claims(name)) })
	}
	l.held.Release(ctx)
}

// remember has the masters that are left remember how the run ended.
func (l *Lock) remember(ctx context.Context, outcome Outcome, wiped []string) {
	r := l.run
	r.Ended, r.Outcome, r.Changes = l.session.options.Now(), outcome.Kind, outcome.Changes
	if r.Outcome == "" {
		r.Outcome = history.Failed
	}
	n := min(len(outcome.IDs), history.MostIDs)
	r.IDs, r.More = outcome.IDs[:n], len(outcome.IDs)-n
	r.Gone = l.session.went(outcome, wiped)
	left := slices.DeleteFunc(l.held.Masters(), func(m string) bool { return slices.Contains(wiped, m) })
	remember(ctx, l.session.fleet, l.held, left, r)
}

// remember has masters remember a run. What one of them does not remember is no reason to stop.
func remember(ctx context.Context, hosts *fleet.Fleet, held *lock.Lease, masters []string, r history.Run) {
	hosts.Each(masters, func(_ int, name string) error {
		w, err := hosts.Writer(name, held)
		if err != nil {
			return err
		}
		return history.Append(ctx, w, r)
	})
}

// lockLimit bounds what is done when a run is over.
const lockLimit = 20 * time.Second

// runID is the run that is under way, as hosts are told of it.
func (s *Session) runID() string {
	if s.holding == nil {
		return ""
	}
	return s.holding.Claim.Run
}

// Again plans anew under the lock: for a run that did not have it when it looked.
func (l *Lock) Again() (*Session, error) {
	s, err := l.session.Client.Plan(l.Context(), l.session.operation)
	if err == nil {
		l.session, l.Fresh = s, true
	}
	return s, err
}

// LockState is the fleet's lock as the masters have it.
type LockState struct {
	Cluster string
	lock.State
	// Away are masters that could not be asked, and why.
	Away map[string]error
}

// Claimed reports whether any claim is good, be it on too few masters.
func (s LockState) Claimed() bool {
	return len(s.Runs) > 0
}

// reachMasters connects to the masters, or to every host.
func reachMasters(ctx context.Context, c *inventory.Cluster, o Options, all bool) *Session {
	s := begin(c, o)
	hosts := c.KubeMasters
	if all {
		hosts = c.Hosts()
	}
	s.reach(ctx, hosts, nil, nil)
	return s
}

// ShowLock asks the masters who holds the fleet's lock. It changes nothing, and
// needs no cluster.
func ShowLock(ctx context.Context, c *inventory.Cluster, o Options) LockState {
	s := reachMasters(ctx, c, o, false)
	defer s.Close()
	state := LockState{Cluster: c.Name, State: s.fleetLock(0).Show(ctx), Away: maps.Clone(s.Away)}
	maps.Copy(state.Away, state.Failed)
	return state
}

// BreakLock takes the lock from whoever holds it, if that is who was seen, has every
// host refuse that run from now on, and gives it back. It returns the hosts that
// could not be told.
func BreakLock(ctx context.Context, c *inventory.Cluster, o Options, seen LockState) (untold map[string]error, err error) {
	s := reachMasters(ctx, c, o, true)
	defer s.Close()
	l, err := s.lock(ctx, LockRequest{Reason: "drover lock break", seize: seen.Runs}, seen.Observation())
	if err != nil {
		return nil, err
	}
	l.begin()
	untold = maps.Clone(s.Away)
	maps.Copy(untold, s.fleet.FenceEarlierRuns(l.held))
	l.Release(Outcome{Kind: history.Done})
	return untold, nil
}
