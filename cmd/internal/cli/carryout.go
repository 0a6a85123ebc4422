package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/provision"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/report"
)

// runFlags are how a plan is carried out.
type runFlags struct {
	yes, detailed bool
	lock          lockFlags
	// done is what a run that is refused has not done, in one word; "" is "applied".
	done string
	// shows is the command that shows each change.
	shows string
	// overview shows a plan in short; nil is the view's.
	overview func(plan.Plan) error
	// asks is the question to the operator; the zero value is apply's.
	asks question
	// onlyShown says that yes is to the first plan that was shown, and to no other.
	onlyShown bool
}

// question is one that the operator answers with the cluster's name: what is not done else, and the flag
// that is the answer as well.
type question struct{ text, not, flag string }

func (f *runFlags) add(c *cobra.Command) {
	c.Flags().BoolVar(&f.yes, "auto-approve", false, "do not ask")
	c.Flags().BoolVar(&f.detailed, "detailed-exitcode", false, "exit with code 2 when something was changed")
	f.lock.add(c)
}

// carryOut shows a plan, asks, and does it under the lock.
func carryOut(ctx context.Context, a *app, s *provision.Session, approved *approval, run runFlags) error {
	w := settling{app: a, session: s, approved: approved, run: run}
	err := w.settle(ctx)
	s = w.session
	if err != nil {
		return err
	}
	if w.held == nil {
		return outcome(s, false)
	}
	a.changes = true
	progress := a.view.Progress(s.Plan)
	r := w.held.Apply(s.Plan, progress)
	progress.Close()
	w.held.Release(provision.OutcomeOf(r))
	err = a.view.Report(r)
	for _, text := range s.Stayed() {
		a.view.Warn("%s", text)
	}
	if len(r.Failed()) == 0 {
		warnStillNamed(a, s)
		if s.Standing() == "new" && !s.Resets() {
			a.view.Note("next: `drover kubeconfig` lets kubectl in, and `drover status` shows how the cluster is")
		}
	}
	// How the run ended counts, also where nobody reads that any more.
	if code := applied(ctx, s, r, run.detailed); code != nil || quiet(err) {
		return code
	}
	return err
}

// applied is the exit code of a run that was told of.
func applied(ctx context.Context, s *provision.Session, r report.Report, detailed bool) error {
	if r.Stopped != nil {
		return codeError{code: exitCode(ctx, r.Stopped)}
	}
	for _, o := range r.Failed() {
		if o.Err != nil && o.Kind == report.Failed {
			return codeError{code: exitCode(ctx, o.Err)}
		}
	}
	// What was left because hosts are away is left with them.
	if len(r.Failed()) > 0 && len(s.Away) == 0 {
		return codeError{code: exitError}
	}
	return outcome(s, detailed)
}

// outcome is the exit code of a run that went well as far as it could go.
func outcome(s *provision.Session, detailed bool) error {
	if len(s.Away) > 0 {
		return codeError{code: exitCode(context.Background(), errors.Join(slices.Collect(maps.Values(s.Away))...))}
	}
	if detailed && len(s.Plan.Pending()) > 0 {
		return codeError{code: exitChanges}
	}
	return nil
}

// confirmName asks the operator a question whose yes is the cluster's name.
func (a *app) confirmName(ctx context.Context, name string, yes bool, question, not, flag string) error {
	if yes {
		return nil
	}
	if a.nonInteractive {
		return usageError("%s: --non-interactive asks nobody, and this takes an answer: %s is one", not, flag)
	}
	a.view.Ask(fmt.Sprintf("%s Type %s for yes", question, name))
	answer, err := a.answer(ctx)
	if err == nil && answer != name {
		err = fmt.Errorf("%s: the answer was not the cluster's name; %s asks nothing", not, flag)
	}
	return err
}

// answer is the next line of the operator's.
func (a *app) answer(ctx context.Context) (string, error) {
	answers := make(chan string, 1)
	go func() { // ends with the process's input, at the latest with the process
		if a.input == nil {
			a.input = bufio.NewReader(a.streams.In) // one for all questions: it reads ahead
		}
		line, _ := a.input.ReadString('\n')
		answers <- strings.TrimSpace(line)
	}()
	select {
	case <-ctx.Done():
		return "", context.Cause(ctx)
	case answer := <-answers:
		return answer, nil
	}
}
