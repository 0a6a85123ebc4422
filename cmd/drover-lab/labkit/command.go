package labkit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// This file has helpers with which the lab tests run programs, in the foreground or the background, and wait for
// conditions.

// Result is the output and exit code of a command.
type Result struct {
	Args           []string
	Stdout, Stderr string
	Code           int
	Took           time.Duration
}

func (r Result) String() string {
	return fmt.Sprintf("%s: exit %d after %s\n%s%s", strings.Join(r.Args, " "), r.Code, r.Took.Round(time.Millisecond), r.Stdout, r.Stderr)
}

func resultOf(cmd *exec.Cmd, out, errs fmt.Stringer, took time.Duration) Result {
	return Result{
		Args:   append([]string{filepath.Base(cmd.Path)}, cmd.Args[1:]...),
		Stdout: out.String(), Stderr: errs.String(), Code: cmd.ProcessState.ExitCode(), Took: took,
	}
}

// Limit is the timeout of a command. It is long, because the first `drover-lab up` may have to compile Kubernetes.
const Limit = 50 * time.Minute

// Command returns an unstarted command that uses the test suite's working and temporary directories.
func Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(os.Environ(), "TMPDIR="+TempDir(), "XDG_STATE_HOME="+WorkDir()) // the latter for drover's logs
	cmd.Dir = WorkDir()
	cmd.WaitDelay = 5 * time.Second
	return cmd
}

// Run runs a program and returns its result. A non-zero exit code does not fail the test.
func Run(t testing.TB, stdin, program string, args ...string) Result {
	t.Helper()
	// Detach from the test's context, so that commands also work in cleanup functions.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), Limit)
	defer cancel()
	cmd := Command(ctx, program, args...)
	cmd.Stdin = strings.NewReader(stdin)
	r, err := Execute(cmd)
	if err != nil {
		t.Error(err)
	}
	return r
}

// Execute runs a command. A non-zero exit code is not an error.
func Execute(cmd *exec.Cmd) (Result, error) {
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	start := time.Now()
	err := cmd.Run()
	r := resultOf(cmd, &out, &errs, time.Since(start))
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		return r, fmt.Errorf("%s: %w", r, err)
	}
	return r, nil
}

// Background is a running program.
type Background struct {
	Stdout, Stderr Output
	Ended          <-chan struct{} // closed when the program has exited

	cmd     *exec.Cmd
	started time.Time
}

// Start starts a program; it does not outlive the test.
func Start(t testing.TB, program string, args ...string) *Background {
	t.Helper()
	ended := make(chan struct{})
	b := &Background{cmd: Command(context.WithoutCancel(t.Context()), program, args...), started: time.Now(), Ended: ended}
	b.cmd.Stdout, b.cmd.Stderr = &b.Stdout, &b.Stderr
	// Children of a killed command may keep its output pipes open, so do not wait long for them.
	b.cmd.WaitDelay = 100 * time.Millisecond
	if err := b.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = b.cmd.Wait() // Result reports the exit code
		close(ended)
	}()
	t.Cleanup(func() {
		_ = b.cmd.Process.Kill() // for when the test fails half-way
		<-ended
	})
	return b
}

// Signal sends a signal.
func (b *Background) Signal(signal os.Signal) error { return b.cmd.Process.Signal(signal) }

// After sends a signal after delay. It returns false if the program exited first.
func (b *Background) After(delay time.Duration, signal syscall.Signal) bool {
	select {
	case <-b.Ended:
		return false
	case <-time.After(delay):
	}
	return b.Signal(signal) == nil
}

// Result waits for the program to exit and returns its result.
func (b *Background) Result() Result {
	<-b.Ended
	return resultOf(b.cmd, &b.Stdout, &b.Stderr, time.Since(b.started))
}

// Output is a buffer that is safe to read while a program writes to it.
type Output struct {
	mu sync.Mutex
	b  bytes.Buffer
}

// Write implements io.Writer.
func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.Write(p)
}

func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.String()
}

// Await polls until condition returns nil. After limit, it fails the test with the last error.
func Await(t testing.TB, limit time.Duration, what string, condition func() error) {
	t.Helper()
	if err := Poll(t.Context(), limit, condition); err != nil {
		t.Fatalf("%s: not within %s: %v", what, limit, err)
	}
}

// Poll is like Await, but returns the last error.
func Poll(ctx context.Context, limit time.Duration, condition func() error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for {
		err := condition()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-tick.C:
		}
	}
}

// Each calls do for all names concurrently.
func Each(names []string, do func(name string)) {
	var wg sync.WaitGroup
	for _, n := range names {
		wg.Go(func() { do(n) })
	}
	wg.Wait()
}
