package hosttest

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/droverctl/drover/provision/host"
)

// Local is a host.Reader that runs commands on this machine, to test scripts with a real shell.
type Local struct {
	Banner string // precedes the output of each command, as from a login shell
}

// Name returns "here".
func (Local) Name() string { return "here" }

// Probe runs a command.
func (l Local) Probe(ctx context.Context, c host.Cmd) (host.Result, error) {
	cmd := exec.CommandContext(ctx, c.Argv[0], c.Argv[1:]...)
	cmd.Stdin = c.Stdin
	res, err := Exec(cmd)
	res.Stdout = append([]byte(l.Banner), res.Stdout...)
	return res, err
}

// Exec runs a local command and captures its output. A non-zero exit code is not an error.
func Exec(cmd *exec.Cmd) (host.Result, error) {
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if errors.As(err, new(*exec.ExitError)) {
		err = nil
	}
	return host.Result{Stdout: stdout.Bytes(), Stderr: stderr.Bytes(), Exit: cmd.ProcessState.ExitCode()}, err
}

// Programs puts shell scripts, by their names, at the front of PATH for the rest of a test.
func Programs(t testing.TB, scripts map[string]string) {
	t.Helper()
	bin := t.TempDir()
	for name, script := range scripts {
		if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
}
