package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/plan"
)

// runFlags configure how a command that changes hosts asks for approval, locks and reports. Some fields come from
// command-line flags; the command sets the others.
type runFlags struct {
	yes      bool // --auto-approve
	detailed bool // --detailed-exitcode
	verify   bool // --verify: compare installed files by their digests
	lock     lockFlags
	// readOnly means that the plan is only shown, as by plan or --dry-run.
	readOnly bool
	// stopsAtOnce means that running changes get no time to finish when the run is stopped.
	stopsAtOnce bool
	// saved is a plan file that approves its changes, so that no confirmation is needed. It may be nil.
	saved *approval
	// onlyShown means that the automatic approval (yes) covers only the first plan shown, not a revised one.
	onlyShown bool
	// asks is the confirmation prompt. The zero value selects the prompt of `drover apply`.
	asks question
	// done completes the message that the command did not proceed: "not removed". The default is "applied".
	done string
	// leftOut is the phrase that is printed about an unreachable host. The default is "is left out".
	leftOut string
	// shows is the command that prints the full plan.
	shows string
	// overview prints the summary of a plan. The default is View.Overview.
	overview func(plan.Plan) error
}

// question is a prompt that the operator confirms by typing the cluster's name.
type question struct {
	text string
	not  string // prefix of the error after a wrong answer, such as "not applied"
	flag string // the flag that skips the prompt
}

func (f *runFlags) add(c *cobra.Command) {
	c.Flags().BoolVar(&f.yes, "auto-approve", false, "do not ask")
	c.Flags().BoolVar(&f.detailed, "detailed-exitcode", false, "exit with code 2 when something was changed")
	f.lock.add(c)
}

// autoApproved reports whether the command needs no confirmation.
func (f *runFlags) autoApproved() bool { return f.yes || f.saved != nil }

// runner gets a plan approved, applies it and reports the result. While applying, it holds the fleet lock, which
// keeps other drover runs from changing the cluster. Every command that changes hosts uses a runner.
type runner struct {
	runFlags
	app      *app
	cluster  string // its name
	client   *provision.Client
	approved bool            // the current plan needs no further confirmation
	held     *provision.Lock // nil while the lock is not held

	// These are unset for lock break, which has no plan.
	operation operation.Operation
	plan      *provision.Plan
	shown     bool // the current plan was printed
	complete  bool // all its changes were made
}

// newRunner returns a runner, which the caller closes. progress may be nil.
func newRunner(a *app, cluster *inventory.Cluster, flags runFlags, progress *view.Progress) *runner {
	options := a.runOptions(progress)
	options.Verify, options.ReadOnly = flags.verify, flags.readOnly
	if flags.stopsAtOnce {
		options.Grace = time.Nanosecond // 0 selects the default
	}
	return &runner{runFlags: flags, app: a, cluster: cluster.Name, client: provision.NewClient(cluster, options), approved: flags.autoApproved()}
}

func (r *runner) close() {
	r.releaseLock()
	r.client.Close()
}

// operate plans an operation, asks for approval, and applies it. With flags.readOnly it only shows the plan.
func (a *app) operate(c *cobra.Command, cluster *inventory.Cluster, o operation.Operation, flags runFlags) error {
	if flags.shows == "" {
		flags.shows = a.fullPlan("")
	}
	r, err := planOperation(c.Context(), a, cluster, o, flags)
	if err != nil {
		return err
	}
	defer r.close()
	if flags.readOnly {
		return r.preview(c)
	}
	return r.apply(c.Context())
}

// planOperation makes the first plan of an operation and prints its warnings. The caller closes the runner.
func planOperation(ctx context.Context, a *app, cluster *inventory.Cluster, o operation.Operation, flags runFlags) (*runner, error) {
	progress := a.probeProgress(cluster, o.Select(cluster, nil).Hosts)
	r := newRunner(a, cluster, flags, progress)
	p, err := r.client.Plan(ctx, o)
	progress.Close()
	if p != nil {
		r.warn(p, &provision.Plan{})
	}
	if err != nil {
		r.close()
		return nil, err
	}
	r.operation, r.plan = o, p
	return r, nil
}

// apply gets the plan approved, applies it under the lock, and reports the result.
func (r *runner) apply(ctx context.Context) error {
	if err := r.approveAndLock(ctx); err != nil {
		return err
	}
	if len(r.plan.Pending()) == 0 {
		r.complete = true
		return planExitCode(r.plan, false)
	}
	r.app.changes = true // from here on, a failure also prints the path of the run's log
	progress := r.app.view.Progress(r.plan.Plan)
	result := r.held.Apply(r.plan, progress)
	progress.Close()
	r.releaseLock()
	r.complete = result.Stopped == nil && len(result.Failed()) == 0
	err := r.report(result)
	// The run decides the exit code, even if standard output was closed.
	if code := runExitCode(ctx, r.plan, result.Report, r.detailed); code != nil || quiet(err) {
		return code
	}
	return err
}

// approveAndLock returns nil when the plan is empty, or when it is approved, current and the lock is held. It plans
// again whenever another run may have changed the cluster.
func (r *runner) approveAndLock(ctx context.Context) error {
	for {
		contended, err := r.reviewPlan(ctx)
		switch {
		case contended: // the plan may reflect another run's unfinished work, so do not prompt yet
			r.app.view.Note("another drover run is changing this cluster, or just has: waiting for it, then planning again")
		case err != nil || len(r.plan.Pending()) == 0:
			return err
		default:
			if err := r.confirm(ctx); err != nil {
				return err
			}
		}
		if err := r.acquireLock(ctx, r.plan); err != nil {
			return err
		}
		// Stale means that another run may have changed the cluster between planning and locking.
		if !contended && !r.held.Stale(r.plan) {
			return nil
		}
		if err := r.planAgain(); err != nil {
			return err
		}
	}
}

// reviewPlan prints and checks the plan. contended means that another run may have caused the changes or the error.
func (r *runner) reviewPlan(ctx context.Context) (contended bool, err error) {
	// A saved plan approves only its own changes. Without a saved plan, covers returns nil.
	if err := r.saved.covers(r.plan.Plan); err != nil {
		return r.contended(ctx), err
	}
	if err := forbidRemovals(r.app, r.plan.Plan); err != nil {
		return false, err
	}
	if err := r.show(); err != nil || len(r.plan.Pending()) == 0 {
		return false, err
	}
	if r.contended(ctx) {
		return true, nil
	}
	err = r.runChecks(ctx)
	return err != nil && r.contended(ctx), err
}

// show prints the summary of the plan, unless it was printed before.
func (r *runner) show() error {
	switch {
	case r.shown:
		return nil
	case r.overview != nil:
		return r.overview(r.plan.Plan)
	}
	return r.app.view.Overview(r.plan.Plan, r.shows)
}

// contended reports whether to wait for another run, which holds the lock or has held it since the plan was made. A
// non-interactive run that lacks approval fails without waiting.
func (r *runner) contended(ctx context.Context) bool {
	return r.held == nil && (r.approved || !r.app.nonInteractive) && r.client.Contended(ctx, r.plan)
}

// confirm asks the operator to type the cluster's name, unless the run is approved.
func (r *runner) confirm(ctx context.Context) error {
	q := cmp.Or(r.asks, question{fmt.Sprintf("Apply this to the cluster %q?", r.cluster), "not applied", "--auto-approve"})
	err := r.app.confirmName(ctx, r.cluster, r.approved, q.text, q.not, q.flag)
	r.approved = err == nil
	return err
}

// acquireLock acquires the fleet lock, unless this run already holds it. basis is the plan or, for a command
// without one, the state of the lock that was read.
func (r *runner) acquireLock(ctx context.Context, basis provision.LockBasis) (err error) {
	if r.held != nil {
		return nil
	}
	r.held, err = r.client.Lock(ctx, basis, r.app.lockRequest(r.lock))
	// Masters that answer and cannot store a claim, as on a full disk, are not to be brought back.
	if errors.As(err, new(*provision.LockNoQuorumError)) && errors.As(err, new(*host.UnreachableError)) && r.lock.noQuorumFix != "" {
		return diag.WithFix(err, r.lock.noQuorumFix)
	}
	return err
}

// releaseLock releases the fleet lock, if it is held.
func (r *runner) releaseLock() {
	if r.held != nil {
		r.held.Release()
		r.held = nil
	}
}

// planAgain plans under the lock. If the new plan needs confirmation it releases the lock, so that a question does
// not block other runs. It also releases one that a host would refuse: the next starts above that host's epoch.
func (r *runner) planAgain() error {
	p, err := r.client.Plan(r.held.Context(), r.operation)
	if err != nil {
		return err
	}
	behind, err := r.held.Behind(p)
	if err != nil {
		return err
	}
	// drift lists the differences between the previous plan and the new one.
	drift, err := plan.Drift(r.plan.Plan, p.Plan)
	if err != nil {
		return err
	}
	r.warn(p, r.plan)
	if len(drift) > 0 && r.yes && r.onlyShown {
		return errors.New("nothing was removed: another drover changed what there is to remove in the meantime: run it again and review the new plan")
	}
	// A plan that has changed must be shown and approved again.
	if r.plan, r.shown = p, len(drift) == 0; !r.shown {
		r.app.view.Note("another run changed the cluster: this is the new plan")
		r.approved = r.autoApproved()
	}
	if !r.approved || behind {
		r.releaseLock()
	}
	return nil
}

// warn prints the unreachable hosts, warnings and notes of p that the previous plan did not have.
func (r *runner) warn(p, previous *provision.Plan) {
	unreachable := maps.Clone(p.Unreachable)
	maps.DeleteFunc(unreachable, func(name string, _ error) bool { return previous.Unreachable[name] != nil })
	r.app.view.Unreachable(cmp.Or(r.leftOut, "is left out"), unreachable)
	for _, w := range p.Warnings {
		if !slices.Contains(previous.Warnings, w) {
			r.app.view.Warn("%s", w)
		}
	}
	for _, note := range p.Notes {
		if !slices.Contains(previous.Notes, note) {
			r.app.view.Note(note)
		}
	}
}

// report prints what happened, and what to do next.
func (r *runner) report(result provision.Result) error {
	v := r.app.view
	err := v.Report(result.Report)
	for _, text := range result.Rollbacks {
		v.Warn("%s", text)
	}
	if result.LikelyCause != "" {
		v.Warn("%s", result.LikelyCause)
	}
	if len(result.Failed()) > 0 {
		return err
	}
	if names := r.plan.StillListed(); len(names) > 0 {
		v.Warn("the inventory still names %s: remove it there, or the next apply adds it again", strings.Join(names, ", "))
	}
	if r.plan.Bootstraps() {
		v.Note("next: `drover kubeconfig` sets up kubectl, and `drover status` shows the cluster's health")
	}
	return err
}
