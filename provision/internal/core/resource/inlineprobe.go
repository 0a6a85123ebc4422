package resource

import (
	"context"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// InlineProbe is a probe (a read-only script that reports a host's state) appended to the last command of a
// change, to verify the result. Running it separately would double the number of SSH round trips.
type InlineProbe struct {
	// Script is the probe.
	Script host.Code
	// Output is the output of Script. It is nil if the script did not run, or if the host was
	// changed afterwards.
	Output []byte
}

// RunLast runs a shell script that is the last command of a change on a host, followed by the probe.
// The script must stop at the first command that fails.
func (w Env) RunLast(ctx context.Context, h host.Writer, script host.Code, limit time.Duration) (host.Result, error) {
	return w.runLastWhile(ctx, h, script, limit, nil)
}

// runLastWhile is RunLast for a script that may go on while it advances.
func (w Env) runLastWhile(ctx context.Context, h host.Writer, script host.Code, limit time.Duration, advanced func(context.Context) bool) (host.Result, error) {
	text := host.Whole(script)
	if w.InlineProbe != nil {
		text += host.Then(w.InlineProbe.Script)
	}
	res, err := h.Run(ctx, host.Script{Text: text, Limit: limit}.Cmd().While(advanced))
	if w.InlineProbe != nil && err == nil {
		res.Stdout, w.InlineProbe.Output = probe.Printed(res.Stdout)
	}
	return res, err
}

// WriteLast writes files as the last command of a change on a host, followed by the probe.
func (w Env) WriteLast(ctx context.Context, h host.Writer, files ...host.File) error {
	also, ok := h.(host.WriteProber)
	if w.InlineProbe == nil || !ok {
		return h.WriteFiles(ctx, files)
	}
	out, err := also.WriteFilesThen(ctx, files, w.InlineProbe.Script)
	if err == nil {
		_, w.InlineProbe.Output = probe.Printed(out)
	}
	return err
}

// DiscardProbe discards the probe's output. Call it if the change continues after RunLast or WriteLast.
func (w Env) DiscardProbe() {
	if w.InlineProbe != nil {
		w.InlineProbe.Output = nil
	}
}
