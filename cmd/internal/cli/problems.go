package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/inspect/readiness"
)

// runChecks runs the checks that precede a change: those of the operation itself, preflight and capacity. It prints
// the problems that they find, and refuses the run if one is an error that the inventory does not waive (accept).
func (r *runner) runChecks(ctx context.Context) error {
	for _, check := range r.client.Checks(r.plan) {
		problems, err := check.Run(ctx, r.plan.Plan)
		if err != nil {
			return err
		}
		r.app.view.Found(check, problems)
		if problems.HasErrors() {
			return refusal(r.done, check, problems)
		}
	}
	return nil
}

// previewChecks is runChecks for `drover plan`: it only warns about the problems that would stop command, such as
// "apply". It finds only those problems that need no further queries to the hosts.
func (r *runner) previewChecks(ctx context.Context, command string) error {
	for _, check := range r.client.Checks(r.plan) {
		problems, err := check.Preview(ctx, r.plan.Plan)
		r.app.view.Foretold(command, check.Name, problems)
		if err != nil {
			return err
		}
	}
	return nil
}

// refusal returns the error for a run that failed a check, with instructions for waiving the check in
// the inventory. done is the verb of the message, as in "not removed". Flags that override a problem have
// already been printed with it.
func refusal(done string, check readiness.PlanCheck, problems diag.Problems) error {
	problems = slices.DeleteFunc(slices.Clone(problems), func(p diag.Problem) bool { return !p.Stops() })
	text, code := fmt.Sprintf("not %s, and nothing was touched: fix what FAILs", cmp.Or(done, "applied")), exitError
	if check.Name != "" { // the operation's own check has no name, and cannot be waived
		text += fmt.Sprintf(", or waive it in the inventory with a reason: %s { waive %q { … } } (`drover %[1]s --help`)",
			check.Name, problems[0].Code)
	}
	// An underlying error, such as an unreachable host, decides the exit code.
	var causes []error
	for _, p := range problems {
		causes = append(causes, p.Err)
	}
	if cause := cmp.Or(errors.Join(causes...), check.Err); cause != nil {
		code = exitCode(context.Background(), cause)
	}
	return codeError{code, errors.New(text)}
}

// problemsExitCode returns the exit code of a command that has printed problems. It is code if there are errors,
// and exitWarnings if there are warnings and --fail-on=warn is set. Waived problems do not count.
func problemsExitCode(problems diag.Problems, on failOn, code int) error {
	switch {
	case problems.HasErrors():
		return codeError{code: code}
	case on == failOnWarn && slices.ContainsFunc(problems, func(p diag.Problem) bool { return p.Waived == "" }):
		return codeError{code: exitWarnings}
	}
	return nil
}
