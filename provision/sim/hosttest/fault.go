package hosttest

import (
	"context"
	"errors"
	"strings"

	"github.com/droverctl/drover/provision/host"
)

// Effect is what a fault does. Moment is when it happens, relative to the command's effect.
type (
	Effect string
	Moment string
)

const (
	// The effects.
	Fail Effect = "fail" // the command exits with an error
	Hang Effect = "hang" // no answer, until the caller gives up
	Cut  Effect = "cut"  // the connection breaks
	// The machine loses power and boots again at once.
	Reboot Effect = "reboot"
	// The disk is full until ClearFaults. The moment is always Before.
	Full Effect = "full"

	// The moments: before the command has taken effect, after it has, or while its input is arriving.
	Before Moment = ""
	After  Moment = "after"
	Amid   Moment = "amid" // over SSH: in the middle of stdin, or of a file over SFTP
)

// Fault is a failure that is injected into one operation.
type Fault struct {
	N     int    // trigger on the N-th operation; 0 means the first that matches
	Match string // substring that the command line must contain; "" matches all
	Do    Effect
	When  Moment
	Bytes int // for Amid: the number of bytes after which to trigger

	Exit   int    // for Fail: the exit code; 0 means 1
	Stderr string // for Fail: the error output
	// Struck is called when the fault triggers over SSH, before the client sees it. It may be nil.
	Struck func()
}

// Inject adds a fault. Each fault triggers once.
func (h *Host) Inject(f Fault) {
	if f.Exit == 0 && f.Do == Fail {
		f.Exit = 1
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.faults = append(h.faults, f)
}

func (f Fault) matches(op Op) bool {
	return (f.N == 0 || f.N == op.N) && strings.Contains(strings.Join(op.Argv, " "), f.Match)
}

// strikes reports whether the fault interrupts its operation at moment m. The zero Fault never does. Nor does Full:
// the operation runs, and fails if it writes to the disk.
func (f Fault) strikes(m Moment) bool { return f.Do != "" && f.Do != Full && f.When == m }

func (f Fault) result() host.Result { return host.Result{Exit: f.Exit, Stderr: []byte(f.Stderr)} }

func (f Fault) struck() {
	if f.Struck != nil {
		f.Struck()
	}
}

// wait returns the fault's error for an operation that is called directly, without SSH. For Hang, it first blocks
// until ctx ends.
func (f Fault) wait(ctx context.Context) error {
	if f.Do == Cut || f.Do == Reboot {
		return errors.New("hosttest: the connection was cut")
	}
	<-ctx.Done()
	return ctx.Err()
}
