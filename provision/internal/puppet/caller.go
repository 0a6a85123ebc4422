package puppet

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

// Caller identifies this process and its ancestors, to detect that the Puppet agent started drover. Such an
// agent waits for drover to exit, so waiting for the agent to finish would deadlock.
type Caller struct {
	boot, space string
	started     map[int]string // PID → start time in ticks since boot
}

// maxAncestors limits the number of ancestors.
const maxAncestors = 64

// Self returns the ancestors of this process. proc is the path of /proc. If they cannot be
// determined, the result is empty.
func Self(proc string) Caller {
	c := Caller{started: map[int]string{}}
	boot, err := os.ReadFile(proc + "/sys/kernel/random/boot_id")
	space, err2 := os.Readlink(proc + "/self/ns/pid")
	if err != nil || err2 != nil {
		return c
	}
	c.boot, c.space = strings.TrimSpace(string(boot)), space
	for pid := os.Getpid(); pid > 1 && len(c.started) < maxAncestors; {
		parent, started, ok := stat(proc, pid)
		if !ok {
			break
		}
		c.started[pid], pid = started, parent
	}
	return c
}

// stat returns the parent and the start time of a process.
func stat(proc string, pid int) (parent int, started string, ok bool) {
	text, err := os.ReadFile(fmt.Sprintf("%s/%d/stat", proc, pid))
	if err != nil {
		return 0, "", false
	}
	end := strings.LastIndex(string(text), ") ") // the process name may contain anything, but it ends here
	if end < 0 {
		return 0, "", false
	}
	fields := strings.Fields(string(text)[end+2:])
	if len(fields) < 20 {
		return 0, "", false
	}
	parent, err = strconv.Atoi(fields[1])
	return parent, fields[19], err == nil
}

// Is reports whether the running Puppet agent that s describes is an ancestor of this process. The boot ID, PID
// namespace (Space) and start time rule out another process with the same PID.
func (c Caller) Is(s State) bool {
	started, known := c.started[s.PID]
	return s.Running() && known && s.Boot == c.boot && s.Space == c.space && s.Started == started
}
