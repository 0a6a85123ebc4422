package puppet

import (
	"os"

	"github.com/droverctl/drover/provision/internal/machine/local/process"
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
	space, err := process.OwnSpace(proc)
	if err != nil {
		return c
	}
	c.boot, c.space = space.Boot, space.Namespace
	for pid := os.Getpid(); pid > 1 && len(c.started) < maxAncestors; {
		parent, started, ok := process.Running(proc, pid)
		if !ok {
			break
		}
		c.started[pid], pid = started, parent
	}
	return c
}

// Is reports whether the running Puppet agent that s describes is an ancestor of this process. The boot ID, PID
// namespace (Space) and start time rule out another process with the same PID.
func (c Caller) Is(s State) bool {
	started, known := c.started[s.PID]
	return s.Running() && known && s.Boot == c.boot && s.Space == c.space && s.Started == started
}
