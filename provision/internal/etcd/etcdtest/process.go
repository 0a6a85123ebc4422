package etcdtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// Process is a child process, such as etcd. It is killed when the test process exits.
type Process struct {
	cmd  *exec.Cmd
	log  string
	done chan struct{}
}

// StartProcess starts a component that writes its output to a file in dir.
func StartProcess(dir, binary string, args ...string) (*Process, error) {
	// Run a copy, because release files in the cache lack the executable bit.
	if info, err := os.Stat(binary); err != nil || info.Mode()&0o100 == 0 {
		linked := filepath.Join(dir, filepath.Base(binary))
		if _, err := os.Stat(linked); err != nil {
			if err := copyFile(binary, linked); err != nil {
				return nil, err
			}
		}
		binary = linked
	}
	p := &Process{log: filepath.Join(dir, filepath.Base(binary)+".log"), done: make(chan struct{})}
	out, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer out.Close()
	p.cmd = exec.Command(binary, args...)
	p.cmd.Stdout, p.cmd.Stderr = out, out
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		_ = p.cmd.Wait() // the log shows how it ended
		close(p.done)
	}()
	return p, nil
}

func copyFile(from, to string) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, data, 0o700)
}

// Stop kills the process and waits until it has ended.
func (p *Process) Stop() {
	_ = p.cmd.Process.Kill() // an error means that it has already ended
	<-p.done
}

// WaitFor polls until ok returns true, the process ends, or a minute has passed.
func (p *Process) WaitFor(what string, ok func() bool) error {
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); {
		if ok() {
			return nil
		}
		select {
		case <-p.done:
			return fmt.Errorf("%s: the process ended:\n%s", what, p.Log())
		case <-time.After(50 * time.Millisecond):
		}
	}
	return fmt.Errorf("%s: not within a minute:\n%s", what, p.Log())
}

// Log returns the end of the process's output.
func (p *Process) Log() string {
	data, _ := os.ReadFile(p.log)
	lines := strings.Split(strings.TrimSpace(string(data)), "\n")
	return strings.Join(lines[max(0, len(lines)-15):], "\n")
}
