package fleet

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/droverctl/drover/provision/internal/fleet/ssh"
	"github.com/droverctl/drover/provision/internal/wait"
)

// silenceLimit returns how long a worker may be unresponsive once all other hosts have answered, so that one dead
// worker does not delay planning. The limit is shortest for the TCP connection, longer for the SSH handshake
// (ssh.Reading), and longest if asked is set: the probe, the script that reads the host's state, has started. While
// other hosts are still pending, only the timeouts of package ssh apply.
func silenceLimit(p ssh.Phase, asked bool) time.Duration {
	switch {
	case asked:
		return 20 * time.Second
	case p == ssh.Reading:
		return 10 * time.Second
	}
	return 5 * time.Second
}

// timeouts aborts unresponsive hosts once they are the only ones pending.
type timeouts struct {
	essential map[string]bool // masters and BIG-IPs, which are never aborted
	factor    wait.Factor     // stretches silenceLimit
	quit      chan struct{}   // closed to stop the goroutine that checks the hosts
	ended     chan struct{}   // closed when that goroutine has returned

	mu      sync.Mutex
	awaited map[*pendingHost]bool
}

// pendingHost tracks a host that is being connected to or probed.
type pendingHost struct {
	of        *timeouts
	essential bool
	cancel    context.CancelCauseFunc

	mu         sync.Mutex
	phase      ssh.Phase
	lastActive time.Time // when it last answered, or was last asked
	conn       *ssh.Conn // nil until the probe starts
}

func (f *Fleet) newTimeouts() *timeouts {
	t := &timeouts{essential: map[string]bool{}, quit: make(chan struct{}), ended: make(chan struct{}), awaited: map[*pendingHost]bool{}}
	t.factor = wait.Factor(f.cluster.TimeoutFactor)
	for _, m := range f.cluster.KubeMasters {
		t.essential[m.Name] = true
	}
	for _, b := range f.cluster.BigIPs {
		t.essential[b.Name] = true
	}
	go func() {
		defer close(t.ended)
		tick := time.NewTicker(100 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-t.quit:
				return
			case now := <-tick.C:
				t.abortSilent(now)
			}
		}
	}()
	return t
}

func (t *timeouts) end() {
	close(t.quit)
	<-t.ended
}

// begin starts tracking a host. The caller must use the returned context for it.
func (t *timeouts) begin(ctx context.Context, name string) (context.Context, *pendingHost) {
	ctx, cancel := context.WithCancelCause(ctx)
	v := &pendingHost{of: t, essential: t.essential[name], cancel: cancel, lastActive: time.Now()}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.awaited[v] = true
	return ctx, v
}

func (v *pendingHost) end() {
	v.of.mu.Lock()
	delete(v.of.awaited, v)
	v.of.mu.Unlock()
	v.cancel(nil)
}

// answered records activity and the current phase.
func (v *pendingHost) answered(p ssh.Phase) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.phase, v.lastActive = p, time.Now()
}

// asked records the start of the probe.
func (v *pendingHost) asked(conn *ssh.Conn) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.conn, v.lastActive = conn, time.Now()
}

// timeout returns an error if the host has been silent for too long.
func (v *pendingHost) timeout(now time.Time) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	limit := v.of.factor.Times(silenceLimit(v.phase, v.conn != nil))
	// In the phase Preparing, the delay is not the host's: drover waits for a jump host, a passphrase or a backoff.
	if v.essential || v.phase == ssh.Preparing || now.Sub(v.lastActive) < limit {
		return nil
	}
	return fmt.Errorf("no response within %s; all other hosts have answered: %w", limit, context.DeadlineExceeded)
}

// abortSilent aborts the pending hosts if all of them have timed out.
func (t *timeouts) abortSilent(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	why := map[*pendingHost]error{}
	for v := range t.awaited {
		if why[v] = v.timeout(now); why[v] == nil {
			return
		}
	}
	for v, err := range why {
		v.abort(err)
	}
}

func (v *pendingHost) abort(why error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.conn != nil { // canceling alone would first send a stop command, which would hang too
		v.conn.Abort(why)
	}
	v.cancel(why)
}
