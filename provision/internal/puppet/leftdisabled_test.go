package puppet

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

// A note that is there and cannot be read is not no note: the run that has left it may have
// disabled the agent.
func TestANoteThatCannotBeRead(t *testing.T) {
	m := newMachine(t, t.TempDir(), played)
	step := LeftDisabled("node", func() string { return "" })
	look := func(s probe.Snapshot) plan.State {
		t.Helper()
		have, err := step.ReadState(t.Context(), resource.Observation{Hosts: map[string]probe.Snapshot{"node": s}})
		if err != nil {
			t.Fatal(err)
		}
		return have
	}
	if have := look(probe.Snapshot{}); !have.Equal(step.Want) {
		t.Errorf("without a note: %v", have)
	}
	if have := look(probe.Snapshot{Files: map[string]probe.File{NotePath: {Size: 9}}}); !strings.Contains(have["agent"], "cannot be read") {
		t.Errorf("with one that was not read: %v", have)
	}

	perform := func() error {
		return step.Perform(t.Context(), resource.Env{Hosts: map[string]host.Writer{"node": m}}, plan.Change{})
	}
	if err := perform(); err != nil {
		t.Errorf("it went meanwhile: %v", err)
	}
	if err := os.MkdirAll(m.note(), 0o755); err != nil { // which is as unreadable as a broken disk
		t.Fatal(err)
	}
	if err := perform(); err == nil || !strings.Contains(err.Error(), "Is a directory") {
		t.Errorf("it cannot be read: %v", err)
	}
}

// Whose a lock file is that cannot be read is not known: the agent is not said to be enabled, and
// the note stays, by which the next run finds it.
func TestALockThatCannotBeRead(t *testing.T) {
	m := newMachine(t, t.TempDir(), played)
	run, lock := runOf(1).ID, m.path("state/agent_disabled.lock")
	if err := errors.Join(os.Mkdir(lock, 0o755), os.Mkdir(m.path("drover"), 0o755), os.WriteFile(m.note(), []byte("run="+run+"\n"), 0o644)); err != nil {
		t.Fatal(err)
	}
	if err := Release(t.Context(), m, Agent{Lock: lock}, run); err == nil {
		t.Error("the agent is said to be enabled")
	}
	if _, err := os.Stat(m.note()); err != nil {
		t.Error(err)
	}
}
