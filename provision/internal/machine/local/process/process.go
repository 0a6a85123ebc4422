package process

import (
	"os"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
)

// Space is where a PID is valid: one PID namespace during one boot.
type Space struct {
	Boot      string // the kernel's boot ID
	Namespace string // the target of /proc/self/ns/pid
}

// OwnSpace returns the space of this process. proc is the path of /proc.
func OwnSpace(proc string) (Space, error) {
	boot, err := os.ReadFile(proc + "/sys/kernel/random/boot_id")
	if err != nil {
		return Space{}, err
	}
	namespace, err := os.Readlink(proc + "/self/ns/pid")
	return Space{strings.TrimSpace(string(boot)), namespace}, err
}

// Running returns the PID of a process's parent, and its own start time in ticks since boot. ok is false if the
// process does not exist, is a zombie or is hidden.
func Running(proc string, pid int) (parent int, started string, ok bool) {
	fs, err := procfs.NewFS(proc)
	if err != nil {
		return 0, "", false
	}
	p, err := fs.Proc(pid)
	if err != nil {
		return 0, "", false
	}
	stat, err := p.Stat()
	if err != nil || stat.State == "Z" || stat.State == "X" {
		return 0, "", false
	}
	return stat.PPID, strconv.FormatUint(stat.Starttime, 10), true
}
