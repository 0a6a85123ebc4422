package ssh

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"
)

// link is an authenticated SSH connection that records why it ended.
type link struct {
	*ssh.Client
	wire    *wire         // the underlying network connection, with byte counters
	hostKey ssh.PublicKey // the verified host key
	done    chan struct{} // closed when the connection has ended
	used    atomic.Int64  // sessions opened or being opened
	mute    atomic.Bool   // keepalives have had no answer for a third of their limit

	mu    sync.Mutex
	cause error // why the connection ended
}

func newLink(c *ssh.Client, w *wire, key ssh.PublicKey, o Options) *link {
	l := &link{Client: c, wire: w, hostKey: key, done: make(chan struct{})}
	go func() {
		err := c.Wait()
		l.fail(fmt.Errorf("the connection was cut: %w", err))
		close(l.done)
	}()
	go l.keepAlive(o.KeepAliveInterval, o.KeepAliveCount)
	return l
}

// fail closes the connection. Only the first cause is kept.
func (l *link) fail(why error) {
	l.mu.Lock()
	if l.cause == nil {
		l.cause = why
	}
	l.mu.Unlock()
	l.wire.broken.Store(true)
	l.wire.Close()
}

// err returns why the connection ended, or nil while it is open.
func (l *link) err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cause == nil && l.wire.broken.Load() {
		return errors.New("the connection was cut")
	}
	return l.cause
}

// errMaxSessions means that the connection has reached sshd's MaxSessions.
var errMaxSessions = errors.New("the host opens no further session on this connection (MaxSessions)")

// session opens a session. sshd does not announce MaxSessions, so a rejection is attributed to that limit unless it is the
// connection's first session.
func (l *link) session() (*ssh.Session, error) {
	l.used.Add(1)
	s, err := l.NewSession()
	if err == nil {
		return s, nil
	}
	var refused *ssh.OpenChannelError
	if others := l.used.Add(-1); others > 0 && errors.As(err, &refused) {
		return nil, errMaxSessions
	}
	return nil, err
}

// keepAlive closes the connection after count intervals without any data from the peer. All received data counts, because a
// keepalive reply may be queued behind a command's output.
func (l *link) keepAlive(every time.Duration, count int) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	var waiting atomic.Bool // a keepalive request is still unanswered
	seen, silent := l.wire.received.Load(), 0
	for {
		select {
		case <-l.done:
			return
		case <-tick.C:
		}
		now := l.wire.received.Load()
		switch {
		case now != seen:
			seen, silent = now, 0
		case waiting.Load():
			silent++
		}
		l.mute.Store(3*silent >= count)
		if silent >= count {
			l.fail(fmt.Errorf("the host was silent for %s (%d keepalives)", every*time.Duration(silent), silent))
			return
		}
		if !waiting.Swap(true) {
			go func() { // ends with the connection, if not before
				l.SendRequest("keepalive@openssh.com", true, nil)
				waiting.Store(false)
			}()
		}
	}
}
