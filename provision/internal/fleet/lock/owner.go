package lock

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"strings"
	"syscall"

	"github.com/droverctl/drover/provision/internal/machine/local/process"
)

// NewClaim returns the record that identifies this process, its user and its machine as the lock's owner. run is
// the ID of the drover run, and reason is its command.
func NewClaim(run, reason string) Claim {
	name, machine := "unknown", "unknown"
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	if h, err := os.Hostname(); err == nil {
		machine = h
	}
	return Claim{Run: run, Owner: name + "@" + machine, PID: os.Getpid(), Reason: reason, Process: processID("/proc", os.Getpid())}
}

// processID returns a globally unique ID of a process: boot ID, PID namespace, PID and start time. It returns "" if /proc does not
// provide them.
func processID(proc string, pid int) string {
	space, err := process.OwnSpace(proc)
	_, started, ok := process.Running(proc, pid)
	if err != nil || !ok {
		return ""
	}
	return fmt.Sprintf("%s/%s/%d/%s", space.Boot, space.Namespace, pid, started)
}

// Dead reports whether the process that made the claim (a lock file on a master) ran on this machine and has exited.
// There is then no need to wait for the claim to expire.
func (c Claim) Dead() bool {
	const proc = "/proc"
	own := strings.Split(processID(proc, os.Getpid()), "/")
	its := strings.Split(c.Process, "/")
	if len(own) != 4 || len(its) != 4 || own[0] != its[0] || own[1] != its[1] || c.PID <= 0 {
		return false // another machine, or unknown
	}
	// Signal 0 also finds processes that /proc hides (hidepid).
	if err := syscall.Kill(c.PID, 0); errors.Is(err, syscall.ESRCH) {
		return true
	}
	_, started, ok := process.Running(proc, c.PID)
	return ok && started != its[3] // another process has reused the PID
}
