package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/droverctl/drover/cmd/drover-lab/internal/bigip"
	"github.com/droverctl/drover/cmd/drover-lab/internal/lockfile"
	"github.com/droverctl/drover/cmd/drover-lab/internal/machine"
	"github.com/droverctl/drover/cmd/drover-lab/internal/machine/cgroup"
	"github.com/droverctl/drover/cmd/drover-lab/internal/network"
	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
)

// This file implements `drover-lab down`, which removes a lab (a group of systemd-nspawn machines and their
// network), and `drover-lab power`, which starts and stops its machines.

// Down removes a lab's processes, mounts, namespaces, control groups and files. It needs only the
// name, so it also cleans up after a killed command. A lab that does not exist is not an error.
func (l Labs) Down(ctx context.Context, name string) error {
	if os.Geteuid() != 0 {
		return errors.New("drover-lab removes machines, and is not root: run it as root, as in `sudo drover-lab down`")
	}
	tree, err := cgroup.Open()
	if err != nil {
		return err
	}
	dir := l.Root.Lab(name)
	lock, err := lockfile.Acquire(ctx, dir.LockPath(), "down", lockPatience)
	if err != nil {
		return fmt.Errorf("lab %q: %w", name, err)
	}
	// All labs share the root directory, so it is removed only if empty. This runs after the lock file in it has
	// been removed.
	defer os.Remove(string(l.Root))
	defer lock.Remove()
	// Disconnect the network first, so that dying machines send nothing. Then kill all processes,
	// which could otherwise recreate what is removed next.
	group := machine.LabGroup(name)
	if err := errors.Join(network.Destroy(ctx, name), tree.Kill(ctx, group)); err != nil {
		return fmt.Errorf("lab %q: %w", name, err)
	}
	// Destroy the network again: a machine's supervisor may have recreated a part before it was killed.
	if err := network.Destroy(ctx, name); err != nil {
		return fmt.Errorf("lab %q: %w", name, err)
	}
	if err := tree.Remove(ctx, group); err != nil {
		return fmt.Errorf("lab %q: %w", name, err)
	}
	if err := machine.UnmountVolumes(dir); err != nil {
		return fmt.Errorf("lab %q: %w", name, err)
	}
	if err := os.RemoveAll(dir.Path()); err != nil {
		return fmt.Errorf("lab %q: %w", name, err)
	}
	if tree.RemoveIfEmpty(machine.LabsGroup) { // succeeds only if this was the last lab
		_ = os.Remove("/run/systemd/nspawn") // only if empty; the next boot of a machine recreates it
	}
	l.say("lab %q: gone", name)
	return verifyRemoved(ctx, tree, name)
}

// verifyRemoved checks that no namespace or process of the lab is left.
func verifyRemoved(ctx context.Context, tree cgroup.Tree, name string) error {
	left, err := network.Namespaces(name)
	if err != nil {
		return err
	}
	if len(left) > 0 {
		return fmt.Errorf("lab %q: namespaces are back after their removal: %v", name, left)
	}
	pids, err := tree.Procs(machine.LabGroup(name))
	if err != nil {
		return err
	}
	if len(pids) > 0 {
		return fmt.Errorf("lab %q: processes %v are still there", name, pids)
	}
	return nil
}

// Power is an action of `drover-lab power`.
type Power string

// The power actions.
const (
	PowerOff   Power = "off"   // shut down cleanly
	PowerOn    Power = "on"    // start, and wait until the machine is ready
	PowerStart Power = "start" // start, and do not wait
	PowerKill  Power = "kill"  // stop at once, as in a power failure
)

// Power applies a power action to the named machines concurrently, and waits for all of them.
func (l Labs) Power(ctx context.Context, name string, verb Power, machines []string) error {
	h, done, err := l.change(ctx, name, "power "+string(verb))
	if err != nil {
		return err
	}
	defer done()
	chosen, err := h.machines(machines)
	if err != nil {
		return err
	}
	err = each(chosen, func(m topology.Machine) error {
		p := h.power(m)
		switch verb {
		case PowerOff:
			return p.Stop(ctx)
		case PowerKill:
			return p.Cut(ctx) // cuts the power
		case PowerStart:
			return p.Start(ctx)
		case PowerOn:
			if err := p.Start(ctx); err != nil {
				return err
			}
			return p.AwaitReady(ctx)
		}
		return fmt.Errorf("power %q: want on, off or kill", verb)
	})
	if slices.ContainsFunc(chosen, isRouter) {
		// The BIG-IPs follow their routers within a moment anyway, if their process runs.
		_, _ = bigip.Send(ctx, h.dir, bigip.Command{Verb: bigip.Follow})
	}
	return err
}
