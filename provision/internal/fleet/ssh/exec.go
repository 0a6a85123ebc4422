package ssh

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/wait"
)

// This file runs commands on a host: it limits concurrent sessions and run time, stops canceled commands, and
// classifies failures.

// defaultLimit is the time limit of a command that sets none.
const defaultLimit = time.Minute

// task is a command with its execution options and its redacted text for messages.
type task struct {
	host.Cmd
	text       string
	noStop     bool            // send no stop command when it is canceled
	hold       <-chan struct{} // if set, stdin stays open until this is closed
	linePrefix string          // selects the output line for onLine
	onLine     func(string)    // if set, receives the rest of that line as soon as it arrives
	unqueued   bool            // does not count against maxSessions
	check      func() error    // if set, an error from it prevents the command from being sent
}

func (c *Conn) task(cmd host.Cmd) task { return task{Cmd: cmd, text: c.redact(cmd, cmd.String())} }

// redact removes the sudo password and the command's secrets from s.
func (c *Conn) redact(cmd host.Cmd, s string) string {
	if c.password != "" {
		s = strings.ReplaceAll(s, c.password, "***")
	}
	return cmd.Redact(s)
}

// Probe runs a read-only command.
func (c *Conn) Probe(ctx context.Context, cmd host.Cmd) (host.Result, error) {
	return c.exec(ctx, c.task(cmd))
}

// Run runs a command; an exit code other than 0 is a *host.ExitError.
func (w *Writer) Run(ctx context.Context, cmd host.Cmd) (host.Result, error) {
	return w.change(ctx, w.task(cmd))
}

// run is like exec, but turns an exit code other than 0 into a *host.ExitError.
func (c *Conn) run(ctx context.Context, t task) (host.Result, error) {
	res, err := c.exec(ctx, t)
	if err == nil && res.Exit != 0 {
		err = &host.ExitError{Host: c.hop.Name, Cmd: t.text, Exit: res.Exit, Stderr: c.redact(t.Cmd, string(res.Stderr))}
	}
	return res, err
}

// exec runs a command and reports it to Options.Trace.
func (c *Conn) exec(ctx context.Context, t task) (host.Result, error) {
	begin, before := time.Now(), c.Stats()
	var moved traffic
	res, err := c.execWithTimeout(ctx, t, &moved)
	c.blameSlowness(err, before)
	if c.opts.Trace != nil {
		c.opts.Trace(Trace{
			Host: c.hop.Name, Cmd: t.text, Start: begin, Took: time.Since(begin), Exit: res.Exit, Err: err,
			Sent: moved.sent.Load(), Received: moved.received.Load(),
		})
	}
	return res, err
}

// execWithTimeout runs a command until it exits, its time limit passes or ctx ends.
func (c *Conn) execWithTimeout(ctx context.Context, t task, moved *traffic) (host.Result, error) {
	limit := c.opts.Factor.Times(cmp.Or(t.Limit, defaultLimit))
	ctx, cancel := wait.While(ctx, limit, t.Advanced)
	defer cancel()
	return c.execInSession(ctx, t, moved)
}

// execInSession runs a command until it exits or ctx ends.
func (c *Conn) execInSession(ctx context.Context, t task, moved *traffic) (host.Result, error) {
	op := "running " + t.text
	release := func() {}
	if !t.unqueued {
		select {
		case c.sessions <- struct{}{}:
			release = func() { <-c.sessions }
		case <-ctx.Done():
			return host.Result{}, c.unreachable(op, context.Cause(ctx))
		}
	}
	if t.check != nil { // the lock may have been lost during the wait for a session
		if err := t.check(); err != nil {
			release()
			return host.Result{}, fmt.Errorf("%s: %s was not started: %w", c.hop.Name, t.text, err)
		}
	}
	c.execs.Add(1)
	p := newProcess(c.invoke(t.Argv), c.password, t.Stdin)
	p.sudoLimit = c.opts.Factor.Times(sudoLimit)
	p.out.text = *bytes.NewBuffer(t.Buffer[:0])
	p.hold, p.out.linePrefix, p.out.onLine = t.hold, t.linePrefix, t.onLine
	p.moved, p.out.received, p.err.received = moved, &moved.received, &moved.received
	done := make(chan error, 1)
	go func() {
		defer release()
		done <- p.run(c.link)
	}()
	var err error
	select {
	case err = <-done:
	case <-ctx.Done():
		p.abort()
		return host.Result{}, c.unreachable(op, c.stopRemote(ctx, p, t))
	}
	if errors.Is(err, errMaxSessions) { // sshd refused the session: retry on an additional connection
		var res host.Result
		err = c.withOverflow(ctx, op, func(other *Conn) (err error) {
			res, err = other.execInSession(ctx, t, moved)
			return err
		})
		return res, err
	}
	return c.outcome(p, t, op, err)
}

// stopLimit is the time limit for stopping a canceled command.
const stopLimit = 5 * time.Second

// stopRemote kills the processes of a canceled command. It returns the cause of the cancellation, with the result of the kill.
func (c *Conn) stopRemote(ctx context.Context, p *process, t task) error {
	cause := context.Cause(ctx)
	if t.noStop || c.link.err() != nil {
		return cause
	}
	last := task{Cmd: host.Shell("drover-stop", stopScript, p.marker).Within(stopLimit), text: "stop " + t.text, noStop: true}
	if _, err := c.run(context.WithoutCancel(ctx), last); err != nil {
		return fmt.Errorf("%w; it may still run there: %v", cause, err)
	}
	return fmt.Errorf("%w; it was stopped", cause)
}

// outcome builds a command's result. It distinguishes a failed command from one that never started and from a lost connection.
func (c *Conn) outcome(p *process, t task, op string, err error) (host.Result, error) {
	var exit *ssh.ExitError
	var full *ssh.OpenChannelError
	switch {
	case p.sendErr != nil:
		return host.Result{}, fmt.Errorf("%s: %s: reading the input: %w", c.hop.Name, op, p.sendErr)
	case c.link.err() != nil:
		// Even an exit code does not help: sshd sends it before the last output.
		return host.Result{}, c.unreachable(op, c.link.err())
	case errors.As(err, &full):
		return host.Result{}, c.unreachable(op, fmt.Errorf("the host opens no session: %w", full))
	case err != nil && !errors.As(err, &exit):
		return host.Result{}, c.unreachable(op, fmt.Errorf("its session was cut: %w", err))
	}
	res := host.Result{Stdout: p.out.text.Bytes(), Stderr: p.err.text.Bytes()}
	if exit != nil {
		res.Exit = exit.ExitStatus()
		if s := exit.Signal(); s != "" {
			res.Stderr = fmt.Appendf(res.Stderr, "\nkilled by signal %s", s)
		}
	}
	if p.out.started { // the wrapper script printed its marker, so the command itself ran
		return res, nil
	}
	return host.Result{}, c.startError(c.redact(t.Cmd, strings.TrimSpace(p.err.withoutPrompts()+"\n"+p.out.text.String())), res.Exit, p.err.prompts)
}

// sudoErrors maps errors of sudo and sudo-rs that are not about the password to their fixes.
var sudoErrors = []struct{ says, fix string }{
	{"must have a tty", "write `Defaults:%s !requiretty` in sudoers on the host"},
	{"not in the sudoers file", "allow %s to run all commands as root in sudoers on the host"},
	{"may not run sudo", "allow %s to run all commands as root in sudoers on the host"},
	{"is not allowed to run sudo", "allow %s to run all commands as root in sudoers on the host"},
	{"is not allowed to execute", "allow %s to run all commands as root, /bin/sh above all, in sudoers on the host"},
	{"I'm afraid I can't do that", "allow %s to run all commands as root in sudoers on the host"},
}

// startError returns the error for a command that did not start. output is what the host printed instead, and prompts
// how often sudo asked for the password. It names sudo only if one of them shows that sudo refused.
func (c *Conn) startError(output string, exit, prompts int) error {
	fail := func(what, fix string) error {
		return &host.AuthError{Host: c.hop.Name, Err: fmt.Errorf("%s (exit code %d): %s", what, exit, cmp.Or(output, "no output")), Fix: fix}
	}
	says := func(text string) bool { return strings.Contains(output, text) }
	user, test := c.hop.User, "`"+c.hop.testCommand()+"` must work from here"
	if c.hop.Become == BecomeSudo {
		for _, r := range sudoErrors {
			if says(r.says) {
				return fail("sudo refuses "+user, fmt.Sprintf(r.fix, user))
			}
		}
		switch { // of two texts, the second is that of sudo-rs
		case prompts > 1 || says("incorrect password") || says("incorrect authentication"):
			return fail("sudo refuses "+user, "`sudo -v` as "+user+" on the host must take the password that drover was given")
		case c.password == "" && (says("a password is required") || says("interactive authentication is required")):
			return fail("sudo refuses "+user+" without a password", "give drover the sudo password, or allow "+user+" NOPASSWD: ALL in sudoers")
		}
		test += ", and `sudo sh -c true` there"
	}
	return fail("user "+user+" logged in, but the command did not start",
		"drover does not know this error. "+test+", with bash, dash, zsh, fish or tcsh as the login shell")
}
