package labkit

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/internal/machine"
	"github.com/droverctl/drover/cmd/drover-lab/internal/machine/cgroup"
	"github.com/droverctl/drover/inventory/tiertest"
)

// workEnv holds the suite's scratch directory. It is set only in the child process that runs the
// tests.
const workEnv = "DROVER_SUITE_WORK"

// Suite is a package of tests that have labs of their own. A lab is a group of local machines that drover-lab
// creates. The suite removes its labs before and after the tests.
type Suite struct {
	// Name is unique among suites.
	Name string
	// StateDir keeps the suite's labs apart from a user's and other suites'.
	StateDir string
	// Binaries are the environment variables that name the binaries under test. DROVER_LAB is
	// always required.
	Binaries []string
	// Labs lists every lab that the tests may create.
	Labs []Lab
	// Before records this machine's state before the tests. The returned function checks it after
	// the labs are removed. It may be nil.
	Before func() (after func() error, err error)
}

// unable returns the reason why the suite cannot run here, or "".
func (s Suite) unable() string {
	for _, name := range s.Binaries {
		if os.Getenv(name) == "" {
			return fmt.Sprintf("the lab suites need %s, a binary: run `make test-lab`", name)
		}
	}
	if os.Geteuid() != 0 {
		return "the lab suites make machines, which needs root"
	}
	return ""
}

// Need skips the test in `make test`. In other tiers it fails the test where labs cannot be made.
func (s Suite) Need(t testing.TB) {
	t.Helper()
	tiertest.Real(t)
	if why := s.unable(); why != "" {
		t.Fatal(why)
	}
}

// Main is called from TestMain and returns the exit code. It runs the tests in a child process, so that this
// process can remove the labs even after a panic, a timeout or a signal.
func (s Suite) Main(m *testing.M) int {
	flag.Parse()
	if !tiertest.IsReal() || s.unable() != "" || os.Getenv(workEnv) != "" {
		return m.Run()
	}
	code, err := s.supervise()
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", s.Name, err)
		code = max(code, 1)
	}
	return code
}

// supervise is the parent process: it cleans up after earlier runs, runs the tests in a child, and cleans up again.
func (s Suite) supervise() (code int, err error) {
	// Runs of the same suite share labs and networks, so only one may run. The lock is an abstract
	// socket, which the kernel releases when the process exits.
	only, err := net.Listen("unix", "@"+s.Name)
	if err != nil {
		return 1, fmt.Errorf("another suite %s seems to be running: %w", s.Name, err)
	}
	defer only.Close()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT)
	if err := s.clear(); err != nil {
		return 1, fmt.Errorf("what an earlier suite left: %w", err)
	}
	work, err := os.MkdirTemp("", s.workPrefix())
	if err != nil {
		return 1, err
	}
	os.Setenv(workEnv, work)
	if err := os.Mkdir(TempDir(), 0o755); err != nil {
		return 1, err
	}
	after := func() error { return nil }
	if s.Before != nil {
		if after, err = s.Before(); err != nil {
			return 1, err
		}
	}
	code, err = s.runTests(signals)
	start := time.Now()
	err = errors.Join(err, s.clear(), after())
	fmt.Printf("labs taken down in %s\n", time.Since(start).Round(100*time.Millisecond))
	return code, err
}

// runTests runs the tests in a child process of the same binary, and returns the exit code.
func (s Suite) runTests(signals <-chan os.Signal) (int, error) {
	self, err := os.Executable()
	if err != nil {
		return 1, err
	}
	// Pdeathsig kills the child when the thread that started it exits, so that thread must stay alive.
	runtime.LockOSThread()
	cmd := exec.Command(self, os.Args[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return 1, err
	}
	if err := s.weigh(cmd.Process.Pid); err != nil {
		return 1, errors.Join(err, cmd.Process.Kill())
	}
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	var told os.Signal // the last signal received, if any
	for {
		select {
		case told = <-signals:
			// Forward the signal to the child. Commands that the tests started receive it only if it came from a
			// terminal.
			_ = cmd.Process.Signal(told)
		case err := <-done:
			var exit *exec.ExitError
			switch {
			case told != nil:
				return 130, fmt.Errorf("ended by signal: %s", told)
			case errors.As(err, &exit):
				return max(exit.ExitCode(), 1), nil
			case err != nil:
				return 1, err
			}
			return 0, nil
		}
	}
}

// group returns the control group of the tests and of the programs that they start.
func (s Suite) group() string { return "/suite-" + s.Name }

// weigh gives the tests' process the same share of the processors as the labs. With less, busy machines would starve
// drover and the clients that watch them.
func (s Suite) weigh(pid int) error {
	tree, err := cgroup.Open()
	if err != nil {
		return err
	}
	if err := tree.CPU().Move(s.group(), pid); err != nil {
		return err
	}
	return tree.SetCPUWeight(s.group(), machine.LabsWeight)
}

// removeGroup kills what the tests have left running, and removes their control group.
func (s Suite) removeGroup(ctx context.Context) error {
	tree, err := cgroup.Open()
	if err != nil {
		return err
	}
	return errors.Join(tree.Kill(ctx, s.group()), tree.Remove(ctx, s.group()))
}

// clear removes the processes, labs and scratch directories of this suite, and fails if any remain.
func (s Suite) clear() error {
	errs := []error{s.killLeftovers(), s.removeGroup(context.Background())}
	for _, l := range s.Labs {
		if out, err := exec.Command(os.Getenv("DROVER_LAB"), l.Flags("down")...).CombinedOutput(); err != nil {
			errs = append(errs, fmt.Errorf("taking %s down: %w: %s", l.Name, err, out))
		}
	}
	left, err := filepath.Glob(filepath.Join(s.StateDir, "*"))
	errs = append(errs, err)
	if len(left) > 0 {
		errs = append(errs, fmt.Errorf("left behind: %v", left))
	}
	scratch, err := filepath.Glob(filepath.Join(os.TempDir(), s.workPrefix()+"*"))
	errs = append(errs, err)
	// After an error, keep the directories: they help debugging, and may contain mounts.
	if errors.Join(errs...) == nil {
		for _, dir := range scratch {
			errs = append(errs, os.RemoveAll(dir))
		}
	}
	return errors.Join(errs...)
}

// killLeftovers kills the running binaries under test whose arguments name one of the suite's directories. It skips
// a lab's background processes (`drover-lab internal …`), which `drover-lab down` ends.
func (s Suite) killLeftovers() error {
	busy, err := Processes(func(p Process) bool {
		return slices.ContainsFunc(s.Binaries, func(b string) bool { return p.runs(os.Getenv(b)) }) &&
			(p.Mentions(s.StateDir) || p.Mentions(s.workPrefix())) && !slices.Contains(p.Args, "internal")
	})
	errs := []error{err}
	for _, p := range busy {
		if err := syscall.Kill(p.PID, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
			errs = append(errs, fmt.Errorf("%s: %w", p, err))
		}
	}
	return errors.Join(errs...)
}

// workPrefix returns the name prefix of the suite's scratch directories. It differs from the names that labs use.
func (s Suite) workPrefix() string { return "suite-" + s.Name + "-" }

// WorkDir is the suite's scratch directory.
func WorkDir() string { return os.Getenv(workEnv) }

// TempDir returns the TMPDIR of the commands that the tests run.
func TempDir() string { return filepath.Join(WorkDir(), "tmp") }

// Process is an entry of the process table.
type Process struct {
	PID    int
	Args   []string
	Groups string // its control groups
}

func (p Process) String() string { return fmt.Sprintf("%d %s", p.PID, strings.Join(p.Args, " ")) }

// Mentions says whether a word is part of the command line.
func (p Process) Mentions(word string) bool {
	return slices.ContainsFunc(p.Args, func(a string) bool { return strings.Contains(a, word) })
}

func (p Process) runs(program string) bool { return p.Args[0] == program }

// Processes returns the processes for which keep is true, except zombies.
func Processes(keep func(Process) bool) ([]Process, error) {
	dirs, err := filepath.Glob("/proc/[0-9]*")
	if err != nil {
		return nil, err
	}
	var found []Process
	for _, dir := range dirs {
		pid, err := strconv.Atoi(filepath.Base(dir))
		if err != nil || pid == os.Getpid() {
			continue
		}
		stat, err := os.ReadFile(filepath.Join(dir, "stat"))
		args, err2 := os.ReadFile(filepath.Join(dir, "cmdline"))
		groups, err3 := os.ReadFile(filepath.Join(dir, "cgroup"))
		if errors.Join(err, err2, err3) != nil {
			continue // it has exited meanwhile
		}
		// In /proc/PID/stat, the state follows the command name in parentheses. "Z" is a zombie.
		_, rest, _ := strings.Cut(string(stat), ") ")
		p := Process{PID: pid, Args: strings.Split(strings.TrimRight(string(args), "\x00"), "\x00"), Groups: string(groups)}
		if !strings.HasPrefix(rest, "Z") && keep(p) {
			found = append(found, p)
		}
	}
	return found, nil
}
