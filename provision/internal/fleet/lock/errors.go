package lock

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
)

// BusyError means that another drover run holds the fleet lock, which lets only one run at a time change a
// cluster. Entry is that run's claim: the lock file that it wrote on a master.
type BusyError struct {
	Entry
	Master string        // the master that reported the claim
	Waited time.Duration // how long this run waited for the lock
}

func (e *BusyError) Error() string {
	waited := ""
	if e.Waited >= time.Second {
		waited = fmt.Sprintf(" (waited %s)", e.Waited.Round(time.Second))
	}
	return diag.FixBelow.Join(fmt.Sprintf("the fleet's lock is held%s: %s", waited, e.Describe()),
		"wait for it with --lock-wait=10m; `drover lock show` shows its state; if that drover is gone for good, `drover lock break`")
}

// Describe returns the claim's owner, command, age and remaining lease as text.
func (e Entry) Describe() string {
	if e.Run == "" {
		return fmt.Sprintf("an unknown run, for at most %s (epoch %d)", e.Left, e.Epoch)
	}
	return fmt.Sprintf("%s (pid %d) runs %q, for %s; its lease ends in %s unless it is renewed (epoch %d)",
		e.Owner, e.PID, e.Reason, e.Age, e.Left, e.Epoch)
}

// LostError means that a run lost the lock and was stopped.
type LostError struct{ Why string }

func (e *LostError) Error() string {
	return diag.FixBelow.Join(fmt.Sprintf("the fleet's lock was lost: %s: nothing more is changed", e.Why),
		"see `drover lock show`, and run it again when the lock is free: it goes on from here")
}

// Immediately marks the error as one that cancels running changes without a grace period.
func (*LostError) Immediately() bool { return true }

// NoQuorumError means that too few masters are available to grant the lock.
type NoQuorumError struct {
	Have, Of int     // masters that granted the lock, and all masters
	Errs     []error // why the others did not
}

func (e *NoQuorumError) Error() string {
	var why, lost []string
	unreachable := e.Of > 1
	for _, err := range e.Errs {
		why = append(why, err.Error())
		var silent *host.UnreachableError
		if unreachable = unreachable && errors.As(err, &silent) && !silent.Slow; unreachable {
			lost = append(lost, silent.Host)
		}
	}
	fix := ""
	if unreachable && len(lost) > 0 {
		fix = "bring one of the others back: etcd needs more than half of them as well. If they are gone for good, `drover etcd recover --lost " +
			strings.Join(lost, " ") + "` goes on without them"
		for i := range why {
			for found := true; found; { // an error may quote another that has a fix too
				why[i], _, found = diag.FixBelow.Cut(why[i])
			}
		}
	}
	return diag.FixBelow.Join(fmt.Sprintf("cannot lock the cluster: %d of %d masters answered, and a majority is needed: %s", e.Have, e.Of, strings.Join(why, "; ")), fix)
}

func (e *NoQuorumError) Unwrap() []error { return e.Errs }
