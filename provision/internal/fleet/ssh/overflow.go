package ssh

import (
	"context"
	"fmt"
)

// withOverflow runs do on an additional connection to the host, after sshd refused another session on this one
// (MaxSessions). Waiting for a free session could deadlock: an upload needs two at once, and renewing the lock that
// keeps other drover runs out needs one. op describes the operation for error messages.
func (c *Conn) withOverflow(ctx context.Context, op string, do func(*Conn) error) error {
	other, err := c.overflowConn(ctx)
	if err != nil {
		return c.unreachable(op, fmt.Errorf("%w, and a further connection fails: %w", errMaxSessions, err))
	}
	return do(other)
}

// overflowConn returns the additional connection. It dials on first use, and again if the connection broke. The
// channel c.overflow stores the connection and also acts as its mutex.
func (c *Conn) overflowConn(ctx context.Context) (*Conn, error) {
	var other *Conn
	select {
	case other = <-c.overflow:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	defer func() { c.overflow <- other }()
	if other != nil && other.link.err() == nil {
		return other, nil
	}
	other = nil
	jumps := c.opts.Jumps
	if jumps == nil {
		jumps = c.ownJumps
	}
	l, err := connect(ctx, c.hop, c.opts, jumps.before(c.hop, c.opts))
	if err != nil {
		return nil, err
	}
	opts := c.opts
	opts.Jumps = jumps
	other = newConn(c.hop, opts)
	other.link, other.password = l, c.password
	return other, nil
}
