// Package local runs commands on the machine of this process. With it, the controller on a master runs scripts and
// programs as a drover run does over SSH.
package local

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/droverctl/drover/provision/host"
)

// Host is this machine, by its name in the inventory.
type Host string

// Name returns the name of the host.
func (h Host) Name() string { return string(h) }

// grace is how long a command may take to clean up after SIGTERM.
const grace = 5 * time.Second

// Run runs a command, for at most c.Limit or a minute. An exit code other than 0 is a *host.ExitError. Of each output
// it keeps the first 64 KiB. When ctx ends, the command and its children are stopped.
func (h Host) Run(ctx context.Context, c host.Cmd) (host.Result, error) {
	limit := cmp.Or(c.Limit, time.Minute)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it did not end within %s", limit))
	defer cancel()
	var stdout, stderr head
	cmd := exec.CommandContext(ctx, c.Argv[0], c.Argv[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = c.Stdin, &stdout, &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel, cmd.WaitDelay = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }, grace
	err := cmd.Run()
	res := host.Result{Stdout: stdout.kept.Bytes(), Stderr: stderr.kept.Bytes(), Exit: cmd.ProcessState.ExitCode()}
	switch {
	case err != nil && ctx.Err() != nil:
		if cmd.Process != nil {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // fails if all have ended
		}
		return res, context.Cause(ctx)
	case errors.As(err, new(*exec.ExitError)):
		return res, h.exitError(c, res)
	}
	return res, err
}

func (h Host) exitError(c host.Cmd, res host.Result) error {
	return &host.ExitError{Host: h.Name(), Cmd: c.Argv[0], Exit: res.Exit, Stderr: c.Redact(strings.TrimSpace(string(res.Stderr)))}
}

// RunUnfenced is Run, under the name by which package lock asks a master.
func (h Host) RunUnfenced(ctx context.Context, c host.Cmd) (host.Result, error) { return h.Run(ctx, c) }

// head keeps the beginning of what is written to it.
type head struct{ kept bytes.Buffer }

func (h *head) Write(p []byte) (int, error) {
	const most = 64 << 10
	h.kept.Write(p[:min(len(p), most-h.kept.Len())])
	return len(p), nil
}
