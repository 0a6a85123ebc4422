package ssh_test

import (
	"context"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/sim/hosttest"
)

func TestALateHostIsSlow(t *testing.T) {
	h, s := served(t, hosttest.Config{})
	o := bare(t)
	o.Factor = 3
	h.Inject(hosttest.Fault{Do: hosttest.Hang})
	_, err := dial(t, targetOf(s), o).Run(t.Context(), run("true").Within(200*time.Millisecond))
	wantUnreachable(t, err, "node-1: slow while", "timed out after 600ms", "timeout_factor")
	wantWords(t, h.Ops()[0].Line, "export DROVER_FACTOR=3; ")
}

// The default deadline of check ends before a command's own limit does.
func TestAHostIsSlowAtTheCallersLimit(t *testing.T) {
	h, s := served(t, hosttest.Config{})
	ctx, cancel := context.WithCancelCause(t.Context())
	h.Inject(hosttest.Fault{Do: hosttest.Hang, Struck: func() { cancel(os.ErrDeadlineExceeded) }})
	_, err := dial(t, targetOf(s), bare(t)).Run(ctx, run("true"))
	wantUnreachable(t, err, "node-1: slow while", "timeout_factor")
}

func TestADeadHostIsNotSlow(t *testing.T) {
	_, s := served(t, hosttest.Config{})
	o := bare(t)
	o.KeepAliveInterval = 500 * time.Millisecond
	c := dial(t, targetOf(s), o)
	if _, err := c.Run(t.Context(), run("true")); err != nil {
		t.Fatal(err)
	}
	s.Vanish(true)
	_, err := c.Run(t.Context(), run("true").Within(50*time.Millisecond))
	wantUnreachable(t, err, "node-1: unreachable while")
}

func TestACommandGoesOnWhileItAdvances(t *testing.T) {
	h, s := served(t, hosttest.Config{})
	h.Inject(hosttest.Fault{Do: hosttest.Hang})
	var looks atomic.Int64
	_, err := dial(t, targetOf(s), bare(t)).Run(t.Context(), run("true").Within(time.Second).While(func(context.Context) bool { return looks.Add(1) <= 5 }))
	wantUnreachable(t, err, "no progress for 1s", "it was stopped")
	if looks.Load() <= 5 {
		t.Error("it was stopped while it advanced")
	}
}
