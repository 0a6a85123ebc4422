package fleet

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/droverctl/drover/provision/internal/ssh"
)

// silenceLimit is how long a kube-node may be silent when all other hosts have answered: a
// machine that is off takes no connection, one that hangs takes it and says nothing, and one
// that is probed may have to think. Each would delay the whole run, which plans when all have
// answered. While others are still awaited, only ssh's own limits apply.
func silenceLimit(p ssh.Phase, asked bool) time.Duration {
	switch {
	case asked:
		return 20 * time.Second
	case p == ssh.Reading:
		return 10 * time.Second
	}
	return 5 * time.Second
}

// timeouts gives up silent hosts when they are the only ones that are still awaited.
type timeouts struct {
	essential map[string]bool // masters and BIG-IPs: they are awaited to the end
	quit      chan struct{}
	ended     chan struct{}

	mu      sync.Mutex
	awaited map[*visit]bool
}

// visit is a host that is being connected to or asked.
type visit struct {
	of        *timeouts
	essential bool
	cancel    context.CancelCauseFunc

	mu    sync.Mutex
	phase ssh.Phase
	heard time.Time // when it last answered, or was last asked
	conn  *ssh.Conn // nil until it was asked something
	idle  bool      // it is connected to, and was not asked anything yet
}

func (f *Fleet) newTimeouts() *timeouts {
	t := &timeouts{essential: map[string]bool{}, quit: make(chan struct{}), ended: make(chan struct{}), awaited: map[*visit]bool{}}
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
				t.giveUp(now)
			}
		}
	}()
	return t
}

func (t *timeouts) end() {
	close(t.quit)
	<-t.ended
}

// begin begins a visit. It has to take place within the context that is returned.
func (t *timeouts) begin(ctx context.Context, name string) (context.Context, *visit) {
	ctx, cancel := context.WithCancelCause(ctx)
	v := &visit{of: t, essential: t.essential[name], cancel: cancel, heard: time.Now()}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.awaited[v] = true
	return ctx, v
}

func (v *visit) end() {
	v.of.mu.Lock()
	delete(v.of.awaited, v)
	v.of.mu.Unlock()
	v.cancel(nil)
}

// answered notes that the host has answered, or what is awaited now.
func (v *visit) answered(p ssh.Phase) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.phase, v.heard = p, time.Now()
}

// connected notes that the host is connected to, and that it is not known yet what to ask it.
func (v *visit) connected() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.idle = true
}

// asked notes that the host is asked something now.
func (v *visit) asked(conn *ssh.Conn) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.conn, v.idle, v.heard = conn, false, time.Now()
}

// timeout is the error with which a host is given up that was silent for too long; nil for one
// that is still awaited.
func (v *visit) timeout(now time.Time) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	limit := silenceLimit(v.phase, v.conn != nil)
	if v.essential || v.idle || v.phase == ssh.Preparing || now.Sub(v.heard) < limit {
		return nil
	}
	return fmt.Errorf("no response within %s; all other hosts have answered: %w", limit, context.DeadlineExceeded)
}

// giveUp ends all visits when each of them has timed out.
func (t *timeouts) giveUp(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	why := map[*visit]error{}
	for v := range t.awaited {
		if why[v] = v.timeout(now); why[v] == nil {
			return
		}
	}
	for v, err := range why {
		v.giveUp(err)
	}
}

func (v *visit) giveUp(why error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.conn != nil { // else what runs there would be stopped first, with a command of its own
		v.conn.Abort(why)
	}
	v.cancel(why)
}
