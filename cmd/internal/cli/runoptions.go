package cli

import (
	"os"
	"path/filepath"
	"time"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/plan/report"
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
