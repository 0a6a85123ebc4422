package cli

import (
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/report"
)

// runOptions returns the options for a command that contacts hosts. p shows the progress of
// probing; it may be nil.
func (a *app) runOptions(p *view.Progress) provision.Options {
	// Grace is how long running changes may take to finish after the run is stopped.
	o := provision.Options{Grace: a.deadline.grace, Cache: cacheDir(), Controller: controllerBinary()}
	// Command records each command that is sent to a host in the run's log.
	o.Command, o.SudoPassword = a.log.Command, a.sudoPassword
	o.Warn = func(text string) { a.view.Warn("%s", text) }
	if p != nil { // warnings go through the progress display, which would otherwise draw over them
		o.Sink = p
		o.Warn = func(text string) {
			p.Event(report.Event{Time: time.Now(), Kind: report.Warning, Text: text})
		}
	}
	if !a.nonInteractive && a.terminal.Present() {
		o.SSH.Passphrase = a.passphrases(p)
	}
	return o
}

// cacheDir returns drover's cache directory, or "" if the user has none.
func cacheDir() string {
	dir, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "drover")
}

// probeProgress starts the progress display for probing hosts, which reads their current state over SSH.
func (a *app) probeProgress(c *inventory.Cluster, hosts []inventory.Host) *view.Progress {
	var names []string
	for _, h := range hosts {
		if _, host := c.Host(h.Name); host { // else it is a BIG-IP
			names = append(names, h.Name)
		}
	}
	return a.view.Hosts("looked at", names)
}

// tuneGC tunes the garbage collector for large clusters. Read-only runs, which Puppet starts often, collect more
// often to save memory. Other runs collect less often, because garbage collection took a fifth of their CPU time; a
// soft memory limit of 512 KiB per host bounds their heap.
func tuneGC(cluster *inventory.Cluster, readOnly bool) {
	switch n := len(cluster.Hosts()); {
	case n <= large:
	case readOnly:
		collectFrom(int64(n)*heapPerHost, 60)
	default:
		debug.SetGCPercent(700)
		debug.SetMemoryLimit(int64(n) << 19)
	}
}

// heapPerHost is about the memory in bytes that a read-only run needs for each host at its peak.
const heapPerHost = 96 << 10

// collectFrom turns the garbage collector off until the process uses limit bytes, and then sets it to percent. A heap
// that only grows would be collected twenty times on its way to the size that it needs anyway.
func collectFrom(limit int64, percent int) {
	before := debug.SetMemoryLimit(-1) // reads the operator's GOMEMLIMIT
	debug.SetMemoryLimit(min(before, limit))
	debug.SetGCPercent(-1)
	runtime.AddCleanup(new([32]byte), func(struct{}) { // runs after the first collection
		debug.SetGCPercent(percent)
		debug.SetMemoryLimit(before)
	}, struct{}{})
}

// large is the number of hosts above which tuneGC applies.
const large = 256
