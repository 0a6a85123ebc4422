package cli

import (
	"os"
	"os/user"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/droverctl/drover/cmd/internal/runlog"
	"github.com/droverctl/drover/inventory"
)

// keepLog opens the log file that records this invocation. A failure is only a warning.
func (a *app) keepLog() {
	if a.command == nil || a.log != nil {
		return
	}
	files, _ := inventory.Files(a.paths()...) // errors are reported when the inventory is loaded
	h := runlog.Header{
		Command: strings.TrimPrefix(a.command.CommandPath(), a.command.Root().Name()+" "), Args: a.command.Flags().Args(), Flags: flagsGiven(a.command),
		Inventory: files, InventorySHA256: runlog.Digest(files), Drover: ownVersion(), SudoUser: os.Getenv("SUDO_USER"), PID: os.Getpid(),
	}
	if u, err := user.Current(); err == nil {
		h.User = u.Username
	}
	h.Machine, _ = os.Hostname()
	log, err := runlog.Open(h, runlog.Options{
		Dir: a.logDir, Getenv: os.Getenv, Clean: a.secrets.Clean, Now: time.Now,
		OnError: func(err error) { a.view.Warn("the log of this run: %v", err) },
	})
	if err != nil {
		a.view.Warn("no log is kept of this run: %v: give another directory with --log-dir, or none", err)
		return
	}
	a.log = log
	if log != nil {
		a.view.Keep = log // from now on, every message also goes to the log
	}
}

// flagsGiven returns the flags of the command line as NAME=VALUE. It omits the values given with --var,
// which may be passwords.
func flagsGiven(c *cobra.Command) []string {
	var out []string
	c.Flags().Visit(func(f *pflag.Flag) {
		list, ok := f.Value.(pflag.SliceValue)
		if !ok {
			out = append(out, f.Name+"="+f.Value.String())
			return
		}
		for _, one := range list.GetSlice() {
			if f.Name == "var" {
				one, _, _ = strings.Cut(one, "=")
			}
			out = append(out, f.Name+"="+one)
		}
	})
	return out
}

// helpLogs returns the help topic `drover help logs`.
func helpLogs() *cobra.Command {
	return &cobra.Command{Use: "logs", Short: "Progress messages and run logs", Long: `Data goes to standard output, messages and progress to standard error. Progress is
updated in place on a terminal, and printed as plain lines elsewhere or with TERM=dumb.
In a large run, plain lines report a change once for several hosts; JSON output and the
run log contain every change.
NO_COLOR takes the colors away.

--log-format=json makes every line of standard error a JSON object:

  schema_version  1; fields and kinds may be added within a version
  time            RFC 3339, UTC
  kind            of a change: started, waiting, done, failed, skipped (something
                  it needs failed, or the run was stopped), left (deferred:
                  too few replicas are healthy), cut (interrupted when the run
                  was stopped; its result is unknown);
                  of a host: host-started, host-done, host-failed;
                  of the run: stopping, note, warning, error, question
  host            the host it is about
  id, action      the change: host/kind:name, and create, update, restart, delete
  text            in words: why, what is waited for, what is done to the host
  error           what went wrong
  took_ms         the duration of a finished step

A log of every run that works on hosts is kept in a directory that only you can
read: $XDG_STATE_HOME/drover/runs, else ~/.local/state/drover/runs, else (root
without $HOME) /var/log/drover; or what --log-dir says; "none" keeps none. The 50
newest of each command stay. Its lines are the events above, and:

  run      what was run: command, args, flags (no values of variables), inventory
           and inventory_sha256, drover, user, sudo_user, machine, pid
  command  what a host was asked to run: host, text, took_ms, exit or error, and
           how many bytes were sent and received
  end      exit_code, took_ms; a log without it means that the run was killed

Secrets are in none of these.

After the first SIGINT (Ctrl-C) or SIGTERM, drover starts no more changes and waits up
to 30 seconds for running ones. It then lists the finished, interrupted and remaining
changes, and exits with 130 or 143. A second signal ends it at once. --deadline stops a
run in the same way, early enough to finish by the deadline.

If standard output is closed, a run that changes hosts continues, and writes the lost
output to its log as notes.`}
}
