package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/droverctl/drover/provision/host"
)

// maxSessions is how many commands run on a connection at once; sshd's
// MaxSessions is 10 unless configured.
const maxSessions = 8

// Conn is a read-only connection to a host; changes need a Writer. It is safe for concurrent use.
type Conn struct {
	hop      *hop // the host's resolved connection settings
	opts     Options
	link     *link         // the underlying SSH connection
	ownJumps *Jumps        // jump host connections that are not shared with other hosts
	password string        // the sudo password; empty for passwordless sudo
	sessions chan struct{} // a semaphore of size maxSessions
	uploads  chan struct{} // allows one upload at a time, in addition to sessions
	execs    atomic.Int64  // the number of commands sent, for Stats
	// overflow holds a second connection to the host, opened when sshd refuses more sessions on this one, or nil.
	// Receiving from the channel locks it.
	overflow chan *Conn
}

var _ host.Reader = (*Conn)(nil)

// Dial connects to a host. It returns a *host.UnreachableError if the connection fails, and a *host.AuthError if host key
// verification or authentication fails.
func Dial(ctx context.Context, t Target, o Options) (*Conn, error) {
	o = o.withDefaults()
	h, err := route(t, o)
	if err != nil {
		return nil, &host.UnreachableError{Host: cmp.Or(t.Name, t.Address), Op: "working out how to reach it", Err: err}
	}
	c := newConn(h, o)
	if h.Become == BecomeSudo && h.SudoPassword != nil {
		if c.password, err = h.SudoPassword(ctx); err != nil {
			return nil, &host.AuthError{Host: h.Name, Err: fmt.Errorf("no sudo password: %w", err), Fix: "give it, or allow the user sudo without one"}
		}
	}
	jumps := o.Jumps
	if jumps == nil {
		jumps = &Jumps{}
		c.ownJumps = jumps
	}
	if c.link, err = connect(ctx, h, o, jumps.before(h, o)); err != nil {
		if c.ownJumps != nil {
			c.ownJumps.Close()
		}
		return nil, err
	}
	return c, nil
}

func newConn(h *hop, o Options) *Conn {
	c := &Conn{hop: h, opts: o, sessions: make(chan struct{}, maxSessions), uploads: make(chan struct{}, 1), overflow: make(chan *Conn, 1)}
	c.overflow <- nil
	return c
}

// Name is the host's name in the inventory.
func (c *Conn) Name() string { return c.hop.Name }

// Stats returns the connection's traffic so far.
func (c *Conn) Stats() Stats {
	return Stats{Sent: c.link.wire.sent.Load(), Received: c.link.wire.received.Load(), Execs: c.execs.Load()}
}

// Close ends the connection and everything that runs over it.
func (c *Conn) Close() error {
	c.link.fail(errors.New("the connection was closed"))
	<-c.link.done
	if other := <-c.overflow; other != nil { // waits for a dial in progress
		other.Close()
	}
	c.overflow <- nil
	if c.ownJumps != nil {
		c.ownJumps.Close()
	}
	return nil
}

// Abort closes the connection. Running commands fail with the given error.
func (c *Conn) Abort(why error) { c.link.fail(why) }

// unreachable returns the error for an operation that did not complete. It sets Lost if the connection has ended.
func (c *Conn) unreachable(op string, err error) error {
	e := &host.UnreachableError{Host: c.hop.Name, Op: op, Err: err}
	if e.Lost = c.link.err() != nil; e.Lost { // otherwise the caller canceled
		e.Fix = "see whether the machine is on, and what `journalctl -u ssh` says there; then run it again: it goes on from here"
	}
	return e
}

// slowFix is the fix for a host that answers late.
const slowFix = "it answers, so look at its load (`uptime`, `vmstat 1`); " + host.SlowFix

// blameSlowness marks the error of a time limit as Slow if the host is alive: it had just logged in or has sent
// something since before, and no keepalive is overdue.
func (c *Conn) blameSlowness(err error, before Stats) {
	alive := (before.Execs == 0 || c.Stats().Received > before.Received) && !c.link.mute.Load()
	var e *host.UnreachableError
	var limit interface{ Timeout() bool }
	if alive && errors.As(err, &limit) && limit.Timeout() && errors.As(err, &e) {
		e.Slow, e.Fix = true, slowFix
	}
}
