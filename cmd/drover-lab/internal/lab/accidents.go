package lab

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/droverctl/drover/cmd/drover-lab/internal/machine"
	"github.com/droverctl/drover/cmd/drover-lab/internal/network"
	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
)

// Hypervisor does to the machines of one lab what happens to virtual machines: their disks are copied, reverted and
// filled, and their addresses change. Each method locks the lab.
type Hypervisor struct {
	Labs Labs
	Lab  string // "" selects the only lab
}

var errOwnAddress = errors.New("machines of the kinds ubuntu, rhel and vm have their address on their disk: use another kind")

// DiskAction changes or copies the disk of one machine, like machine.Power.Snapshot.
type DiskAction func(machine.Power, context.Context) error

// Disks applies an action to the named machines concurrently. verb names it in errors.
func (v Hypervisor) Disks(ctx context.Context, verb string, action DiskAction, machines ...string) error {
	h, done, err := v.Labs.change(ctx, v.Lab, verb)
	if err != nil {
		return err
	}
	defer done()
	chosen, err := h.machines(machines)
	if err != nil {
		return err
	}
	if err := v.Labs.install(ctx, []string{"e2fsprogs", "rsync"}); err != nil {
		return err
	}
	return each(chosen, func(m topology.Machine) error {
		if m.Kind == topology.VM {
			return fmt.Errorf("%s %s: that works only for containers, and it is a VM", verb, m.Name)
		}
		if err := action(h.power(m), ctx); err != nil {
			return fmt.Errorf("%s %s: %w", verb, m.Name, err)
		}
		return nil
	})
}

// Clone replaces the disk of the machine to by a copy of the original's, and leaves that machine off.
func (v Hypervisor) Clone(ctx context.Context, original, to string) error {
	return v.Disks(ctx, "clone to", func(p machine.Power, ctx context.Context) (err error) {
		from := p
		if from.Machine, err = v.Labs.Machine(p.Lab.Name, original); err != nil {
			return err
		}
		if from.Machine.Kind.SetsOwnAddress() || p.Machine.Kind.SetsOwnAddress() {
			return errOwnAddress
		}
		return p.CloneOf(ctx, from)
	}, to)
}

// Move gives a machine another address, at once and for later boots. See topology.Lab.Move.
func (v Hypervisor) Move(ctx context.Context, name string, to netip.Addr) error {
	h, done, err := v.Labs.change(ctx, v.Lab, "address")
	if err != nil {
		return err
	}
	defer done()
	if m, _ := h.lab.Machine(name); m.Kind.SetsOwnAddress() {
		return fmt.Errorf("%s: %w", name, errOwnAddress)
	}
	moved, err := h.lab.Move(name, to)
	if err != nil {
		return err
	}
	if err := h.dir.Save(moved); err != nil {
		return err
	}
	if err := machine.WriteAccess(h.dir, moved); err != nil {
		return err
	}
	return network.Move(ctx, moved, name)
}
