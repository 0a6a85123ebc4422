package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision"
)

// This file has the flags for the fleet lock, and the commands `drover lock show`, `drover lock break` and `drover
// history`.

// lockFlags configure how a command acquires the fleet lock: a lease, stored on a majority of the masters, that
// allows only one drover run at a time to change the cluster's hosts.
type lockFlags struct {
	wait, lease time.Duration // how long to wait for the lock; how long it is valid without renewal
	without     bool          // proceed if too few masters are left for a quorum
	noQuorumFix string        // advice to add to the error in that case
	breaks      []string      // IDs of the runs to take the lock from
}

func (f *lockFlags) add(c *cobra.Command) {
	c.Flags().DurationVar(&f.wait, "lock-wait", 0, "how long to wait while another drover holds the fleet's lock, as in 10m (default: not at all)")
	// A killed run blocks others for this long. Tests shorten it.
	c.Flags().DurationVar(&f.lease, "lock-lease", 0, "for tests: how long the lock is good without being renewed")
	_ = c.Flags().MarkHidden("lock-lease") // fails only for an unknown flag
}

// takesLock reports whether a command changes hosts. Such commands have the flag --lock-wait.
func takesLock(c *cobra.Command) bool { return c.Flags().Lookup("lock-wait") != nil }

// lockRequest turns the flags into a request for the lock. Its Reason, the command line without flags, is what
// other runs show about the holder.
func (a *app) lockRequest(f lockFlags) provision.LockRequest {
	return provision.LockRequest{
		Reason: strings.Join(append([]string{a.command.CommandPath()}, a.command.Flags().Args()...), " "),
		Wait:   f.wait, Lease: f.lease, Without: f.without, Break: f.breaks,
		Waiting: func(e *provision.LockBusyError) { a.view.Note("waiting for the fleet's lock: " + e.Describe()) },
	}
}

func lockShowCommand(a *app) *cobra.Command {
	var format view.Format
	c := &cobra.Command{
		Use:   "show",
		Short: "Show who holds the fleet's lock, why, and how long it is good",
		Long: `show reads the fleet's lock from the masters. One run at a time holds it, on a
majority of the masters, while it changes hosts. show needs no cluster and changes
nothing. Exit code 69: a master is unreachable.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			cluster, err := a.load()
			if err != nil {
				return err
			}
			s, err := showLock(c.Context(), a, cluster, format)
			if err != nil {
				return err
			}
			return unreachableExitCode(s.Unreachable)
		},
	}
	outputFlag(c, &format)
	c.AddCommand(schemaCommand(a))
	return c
}

// showLock reads the lock and prints it. It warns about unreachable masters, whose errors are in the result's
// Unreachable.
func showLock(ctx context.Context, a *app, cluster *inventory.Cluster, format view.Format) (provision.LockState, error) {
	client := provision.NewClient(cluster, a.runOptions(nil))
	defer client.Close()
	s := client.ReadLock(ctx)
	if ctx.Err() != nil {
		return s, context.Cause(ctx)
	}
	a.view.Unreachable("could not be asked", s.Unreachable)
	return s, a.view.Lock(s, format)
}

func lockBreakCommand(a *app) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "break",
		Short: "Take the fleet's lock from a drover that is gone for good",
		Long: `break takes the lock from the run that holds it, fences that run on every host, ends
its commands there, and releases the lock. If the run is still alive, it stops. break
asks for confirmation first.

This is rarely needed: the lock of a killed run is free when its lease expires, after
at most two minutes, and immediately for runs on the same machine.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			cluster, err := a.load()
			if err != nil {
				return err
			}
			s, err := showLock(c.Context(), a, cluster, view.Text)
			if err != nil {
				return err
			}
			if len(s.Masters) == 0 { // no master answered
				return unreachableExitCode(s.Unreachable)
			}
			if !s.Held && !s.Claimed() { // no run has a valid lease, not even on a minority of the masters
				return a.view.Line("nothing to break.")
			}
			if !yes {
				if err := a.requireOperator("breaks no lock", "drover lock break"); err != nil {
					return err
				}
			}
			r := newRunner(a, cluster, runFlags{
				yes: yes, lock: lockFlags{breaks: s.Runs},
				asks: question{fmt.Sprintf("Take the lock of the cluster %q from that run?", s.Cluster), "not broken", "--auto-approve"},
			}, nil)
			defer r.close()
			return breakLock(c.Context(), r, s)
		},
	}
	c.Flags().BoolVar(&yes, "auto-approve", false, "do not ask")
	return c
}

// breakLock asks for confirmation, takes the lock from the runs in s, and fences them on all hosts. A host
// rejects further changes from a fenced run.
func breakLock(ctx context.Context, r *runner, s provision.LockState) error {
	if err := r.confirm(ctx); err != nil {
		return err
	}
	a := r.app
	a.changes = true // from here on, a failure also prints the path of the run's log
	s = r.client.ConnectAll(ctx, s)
	if err := r.acquireLock(ctx, s); err != nil {
		return err
	}
	unfenced := r.held.Fence(s)
	r.releaseLock()
	for _, name := range slices.Sorted(maps.Keys(unfenced)) {
		a.view.Warn("%s could not be fenced against that run: %v", name, unfenced[name])
	}
	if err := a.view.Line("the lock is free."); err != nil {
		return err
	}
	return unreachableExitCode(unfenced)
}

func historyCommand(a *app) *cobra.Command {
	var format view.Format
	c := &cobra.Command{
		Use:   "history",
		Short: "Show the runs that changed something: who, when, what, how it ended",
		Long: `history shows the last two hundred runs that held the fleet's lock, as recorded on the
masters. A killed run has no end. Exit code 69: a master is unreachable.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			cluster, err := a.load()
			if err != nil {
				return err
			}
			runs, running, unreachable := provision.History(c.Context(), cluster, a.runOptions(nil))
			if err := context.Cause(c.Context()); err != nil {
				return err
			}
			for _, name := range slices.Sorted(maps.Keys(unreachable)) {
				a.view.Warn("%s could not be asked: %v", name, unreachable[name])
			}
			if len(unreachable) < len(cluster.KubeMasters) {
				if err := a.view.History(runs, running, format); err != nil {
					return err
				}
			}
			return unreachableExitCode(unreachable)
		},
	}
	outputFlag(c, &format)
	c.AddCommand(schemaCommand(a))
	return c
}
