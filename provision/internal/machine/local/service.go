package local

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
)

// Service runs each command as a transient systemd service, as root. The command is thereby outside the sandbox and the
// memory limit of this process.
type Service struct {
	Host   Host
	Unit   string // of the commands; only one runs at a time
	Parent string // the unit of this process; a command is stopped with it
	Dir    string // a directory that this process may write to, and that other services see
}

// Name returns the name of the host.
func (s Service) Name() string { return s.Host.Name() }

// serviceScript runs the file "command", and leaves its exit code and the end of each output in other files beside it.
// `systemd-run --pipe` would be shorter, but it needs D-Bus.
//
//go:embed service.sh
var serviceScript host.Code

// Run is like Host.Run, but ignores c.Stdin and keeps the last 64 KiB of each output.
func (s Service) Run(ctx context.Context, c host.Cmd) (host.Result, error) {
	dir, err := os.MkdirTemp(s.Dir, "command-")
	if err != nil {
		return host.Result{}, err
	}
	defer os.RemoveAll(dir)
	script := filepath.Join(dir, "script")
	line := host.Cmd{Argv: c.Argv}.String() // not in the unit, which every user can read: it may have secrets
	if err := cmp.Or(os.WriteFile(script, []byte(serviceScript), 0o600), os.WriteFile(filepath.Join(dir, "command"), []byte(line), 0o600)); err != nil {
		return host.Result{}, err
	}
	// For a oneshot service, systemd-run waits until the command has ended. User= sets HOME.
	_, err = s.Host.Run(ctx, host.Cmd{Limit: cmp.Or(c.Limit, time.Minute), Argv: []string{
		"systemd-run", "--quiet", "--collect", "--service-type=oneshot", "--unit=" + s.Unit, "--description=a command of " + s.Parent,
		"--property=BindsTo=" + s.Parent, "--property=User=root", "--property=TimeoutStopSec=5", "/bin/sh", script,
	}})
	if err != nil {
		_, _ = s.Host.Run(context.WithoutCancel(ctx), host.Cmd{Argv: []string{"systemctl", "stop", "--no-block", s.Unit}}) // fails if it has ended
		// Not wrapped: the exit code of systemd-run is not that of the command.
		return host.Result{}, fmt.Errorf("%s: %s", s.Unit, err.Error())
	}
	var res host.Result
	var errs [4]error
	var exit []byte
	exit, errs[0] = os.ReadFile(filepath.Join(dir, "exit"))
	res.Stdout, errs[1] = os.ReadFile(filepath.Join(dir, "stdout"))
	res.Stderr, errs[2] = os.ReadFile(filepath.Join(dir, "stderr"))
	res.Exit, errs[3] = strconv.Atoi(strings.TrimSpace(string(exit)))
	if err := cmp.Or(errs[:]...); err != nil {
		return res, errors.Join(fmt.Errorf("%s was stopped before its end", s.Unit), err)
	}
	if res.Exit != 0 {
		return res, s.Host.exitError(c, res)
	}
	return res, nil
}
