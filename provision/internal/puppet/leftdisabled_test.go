package puppet

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// A note that is there and cannot be read is not no note: the run that has left it may have
// disabled the agent.
func TestANoteThatCannotBeRead(t *testing.T) {
	m := newMachine(t, t.TempDir(), played)
	run := func() string { return "" }
	if left := LeftDisabled(probe.Snapshot{}, run); left != "" {
		t.Errorf("without a note: %s", left)
	}
	if left := LeftDisabled(probe.Snapshot{Files: map[string]probe.File{NotePath: {Size: 9}}}, run); !strings.Contains(left, "cannot be read") {
		t.Errorf("with one that was not read: %q", left)
	}

	perform := func() error { return Reenable(t.Context(), m, "node", run) }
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
