package simtest

import (
	"os"
	"os/exec"
	"sync/atomic"
	"testing"

	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// runKilled runs a command until it is killed. Before the command starts, arm is given the
// function that kills it, to attach to a fault. The test fails if the command ends otherwise.
func runKilled(t *testing.T, c *exec.Cmd, arm func(kill func())) {
	t.Helper()
	running := make(chan *os.Process, 1)
	var struck atomic.Bool
	arm(func() {
		struck.Store(true)
		_ = (<-running).Kill()
	})
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	running <- c.Process
	if err := c.Wait(); err == nil || !struck.Load() {
		t.Fatalf("it was not killed: %v", err)
	}
}

// killedAt runs a drover that is killed at a request to the API.
func killedAt(t *testing.T, f *fleettest.Fleet, at hosttest.Fault, args ...string) {
	t.Helper()
	runKilled(t, f.Command(drover, args...), func(kill func()) {
		at.Do, at.Struck = hosttest.Cut, kill
		f.InjectWrite(at)
	})
	f.ClearFaults()
}
