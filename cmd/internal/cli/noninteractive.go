package cli

import (
	"errors"
	"io"
	"strings"
	"syscall"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// This file supports unattended callers such as Puppet. They cannot answer prompts, must not remove machines,
// and may close the output early.

// requireOperator refuses, under --non-interactive, an action that needs an operator's decision. what completes the
// message, as in "removes no host". instead is the command that the operator has to run.
func (a *app) requireOperator(what, instead string) error {
	if !a.nonInteractive {
		return nil
	}
	return usageError("--non-interactive %s: an operator has to run `%s` without --non-interactive", what, instead)
}

// forbidRemovals refuses, under --non-interactive, any plan that removes or resets a machine.
func forbidRemovals(a *app, p plan.Plan) error {
	for _, c := range p.Pending() {
		// What returns "KIND:NAME". Deleting a "node" deletes a Node object; a "reset" removes drover's files and
		// services from a host.
		kind, _, _ := strings.Cut(c.ID.What(), ":")
		if c.Action == plan.Delete && (kind == "node" || kind == "reset") {
			if err := a.requireOperator("removes no host, and this would be done: "+string(c.ID), "drover apply"); err != nil {
				return err
			}
		}
	}
	return nil
}

// isOutputClosed reports whether a write failed because the pipe or the terminal was closed.
func isOutputClosed(err error) bool {
	return errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.EIO)
}

// logOnWriteError is a writer that diverts its output to the run's log once the reader is gone, so that the run continues.
type logOnWriteError struct {
	to   io.Writer
	keep func() report.Sink // returns nil if there is no log
}

func (w logOnWriteError) Write(text []byte) (int, error) {
	n, err := w.to.Write(text)
	if !isOutputClosed(err) {
		return n, err
	}
	if keep := w.keep(); keep != nil {
		// This view writes only to the log.
		view.View{Err: io.Discard, Keep: keep}.Note(string(text[n:]))
	}
	return len(text), nil
}
