package machine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/google/renameio/v2"

	"github.com/droverctl/drover/cmd/drover-lab/internal/machine/cgroup"
	"github.com/droverctl/drover/cmd/drover-lab/internal/network"
	"github.com/droverctl/drover/cmd/drover-lab/internal/state"
	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
)

// This file starts and stops a lab machine, a systemd-nspawn container. Each running machine has a supervisor, the
// keeper, which is a background drover-lab process. The file also stores the bandwidth limits that survive a
// restart.

// bootLimit is how long a machine may take until it answers over SSH and its systemd has finished booting. One
// machine takes 2 s; five at once on two cores take 8 s.
const bootLimit = 2 * time.Minute

// Power starts and stops one machine.
type Power struct {
	Dir     state.Dir // the lab's directory
	Lab     topology.Lab
	Machine topology.Machine
	Tree    cgroup.Tree // the host's cgroup hierarchies
}

// On reports whether the machine's supervisor or any of its other processes is running.
func (p Power) On() (bool, error) { return p.Tree.Running(Group(p.Lab.Name, p.Machine.Name)) }

// Start switches the machine on, without waiting for the boot. A running machine that has lost its
// network links is restarted, because they are only created at the start.
func (p Power) Start(ctx context.Context) error {
	on, err := p.On()
	if err != nil {
		return err
	}
	if on {
		wired, err := network.Attached(ctx, p.Lab, p.Machine)
		if err != nil || wired {
			return err
		}
		if err := p.Cut(ctx); err != nil {
			return err
		}
	}
	err = Spawn(p.Tree, keeperGroup(p.Lab.Name, p.Machine.Name), p.Dir.Machine(p.Machine.Name, "console.log"),
		"internal", "keep", "--state-dir", string(p.Dir.Root), "--lab", p.Lab.Name, p.Machine.Name)
	if err != nil {
		return fmt.Errorf("%s: %w", p.Machine.Name, err)
	}
	return nil
}

// Stop shuts the machine down cleanly and waits until it is off.
func (p Power) Stop(ctx context.Context) error {
	// On SIGTERM, the supervisor shuts the machine down.
	keepers, err := p.Tree.Procs(keeperGroup(p.Lab.Name, p.Machine.Name))
	if err != nil {
		return err
	}
	for _, pid := range keepers {
		if err := syscall.Kill(pid, syscall.SIGTERM); err != nil && !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("%s: %w", p.Machine.Name, err)
		}
	}
	limit := limitOf(p.Machine, shutdownLimit) + 10*time.Second
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		on, err := p.On()
		if err != nil {
			return err
		}
		if !on {
			return p.Cut(ctx) // remove the cgroup, and any links that a crash left behind
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s: still running %s after being told to shut down: `drover-lab power kill %s` ends it: %w",
				p.Machine.Name, limit, p.Machine.Name, ctx.Err())
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// Cut simulates a power loss. It disconnects the network before it kills the processes, so that
// peers receive no TCP resets.
func (p Power) Cut(ctx context.Context) error {
	if err := network.Detach(ctx, p.Lab, p.Machine); err != nil {
		return err
	}
	group := Group(p.Lab.Name, p.Machine.Name)
	if err := p.Tree.Kill(ctx, group); err != nil {
		return err
	}
	// A supervisor that was starting the machine may have recreated its network links.
	if err := network.Detach(ctx, p.Lab, p.Machine); err != nil {
		return err
	}
	return p.Tree.Remove(ctx, group)
}

// AwaitReady waits until an SSH login to the machine works and systemd has finished booting. It returns an error if
// any unit failed.
func (p Power) AwaitReady(ctx context.Context) error {
	limit := limitOf(p.Machine, bootLimit)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var last error
	for {
		on, err := p.On()
		if err != nil {
			return err
		}
		if !on {
			return fmt.Errorf("%s: went off while booting; the end of its console:\n%s", p.Machine.Name, p.console())
		}
		state, err := p.SystemState(ctx)
		switch {
		case err != nil:
			last = err
		case state == "running":
			return nil
		default:
			return fmt.Errorf("%s: booted, but its system is %s: see `drover-lab ssh %s systemctl --failed`",
				p.Machine.Name, state, p.Machine.Name)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s: not ready after %s: %w (last: %w); the end of its console:\n%s",
				p.Machine.Name, limit, ctx.Err(), last, p.console())
		case <-time.After(limitOf(p.Machine, 100*time.Millisecond)):
		}
	}
}

// SystemState runs `systemctl is-system-running` over SSH, which waits for the end of the boot, and returns its
// output, such as "running" or "degraded".
func (p Power) SystemState(ctx context.Context) (string, error) {
	ask := "systemctl is-system-running --wait; true"
	if p.Machine.Kind == topology.Bare { // without D-Bus, only root can ask
		ask = "sudo " + ask
	}
	timeout := fmt.Sprint("ConnectTimeout=", limitOf(p.Machine, 3*time.Second).Seconds())
	cmd := exec.CommandContext(ctx, "ssh", "-F", p.Dir.SSHConfig(), "-o", "BatchMode=yes", "-o", timeout, p.Machine.Name, ask) //nolint:gosec // our own machine
	var errs strings.Builder
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("ssh: %w: %s", err, strings.TrimSpace(errs.String()))
	}
	return strings.TrimSpace(string(out)), nil
}

// console returns the last output of the machine's supervisor and systemd.
func (p Power) console() string {
	content, err := os.ReadFile(p.Dir.Machine(p.Machine.Name, "console.log"))
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(content)), "\n")
	return strings.Join(lines[max(0, len(lines)-10):], "\n")
}

// SaveRate stores the bandwidth limit of party (a machine or another network endpoint), so that a machine gets it
// again at each start. A rate of 0 removes the limit.
func SaveRate(dir state.Dir, party string, rate network.Rate) error {
	path := dir.Path("rates", party)
	if rate == 0 {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	if err := os.MkdirAll(dir.Path("rates"), 0o755); err != nil {
		return err
	}
	return renameio.WriteFile(path, []byte(rate.String()+"\n"), 0o644)
}

// Rate returns the saved bandwidth limit, or 0 if there is none.
func Rate(dir state.Dir, party string) (network.Rate, error) {
	content, err := os.ReadFile(dir.Path("rates", party))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return network.ParseRate(strings.TrimSpace(string(content)))
}

// reshape applies the saved bandwidth limit, if there is one, to the network links of party.
func reshape(ctx context.Context, dir state.Dir, lab topology.Lab, party string) error {
	rate, err := Rate(dir, party)
	if err != nil || rate == 0 {
		return err
	}
	return network.Shape(ctx, lab, party, rate)
}
