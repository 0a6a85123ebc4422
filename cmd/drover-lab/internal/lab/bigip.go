package lab

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/internal/bigip"
	"github.com/droverctl/drover/cmd/drover-lab/internal/machine"
	"github.com/droverctl/drover/cmd/drover-lab/internal/network"
	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
)

// This file starts the background process that does the load balancing of a lab's BIG-IPs, and sends it commands.

func isRouter(m topology.Machine) bool { return m.Role == topology.Router }

// startBigIPs starts the process unless it runs, and gives it the accounts. Then the API of each router that is on
// answers.
func startBigIPs(ctx context.Context, h handle, accounts []bigip.Account) error {
	if !slices.ContainsFunc(h.lab.Machines, isRouter) {
		return nil
	}
	var virtuals []topology.Route
	for _, a := range accounts {
		router, _ := h.lab.Machine(a.Units[0])
		for _, n := range a.Networks {
			if !n.Overlaps(h.lab.Fabric().Prefix) { // there the router answers ARP
				virtuals = append(virtuals, topology.Route{Dest: n, Via: router.Address()})
			}
		}
	}
	if len(accounts) > 0 {
		if err := network.EnsureCallers(ctx, h.lab, virtuals); err != nil {
			return fmt.Errorf("their callers: %w", err)
		}
	}
	prepare := bigip.Command{Verb: bigip.Prepare, Accounts: accounts}
	if _, err := bigip.Send(ctx, h.dir, prepare); !errors.Is(err, bigip.ErrNotRunning) || ctx.Err() != nil {
		return err
	}
	group, log := machine.BigIPGroup(h.lab.Name), h.dir.Path("bigip", "bigip.log")
	if err := h.tree.Kill(ctx, group); err != nil { // one that has lost its socket still has the ports
		return err
	}
	if err := machine.Spawn(h.tree, group, log, "internal", "bigip", "--state-dir", string(h.dir.Root), "--lab", h.lab.Name); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		_, err := bigip.Send(ctx, h.dir, prepare)
		if !errors.Is(err, bigip.ErrNotRunning) {
			return err
		}
		if running, rerr := h.tree.Running(group); rerr != nil || !running {
			return fmt.Errorf("its process ended right after its start: see %s (%w)", log, errors.Join(rerr, err))
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("its process does not answer: %w (last: %w): see %s", ctx.Err(), err, log)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// BigIP sends a command to the BIG-IP that it names.
func (l Labs) BigIP(ctx context.Context, name string, c bigip.Command) (bigip.Reply, error) {
	h, err := l.open(name)
	if err != nil {
		return bigip.Reply{}, err
	}
	m, err := h.machine(c.Unit)
	if err != nil {
		return bigip.Reply{}, err
	}
	if !isRouter(m) {
		return bigip.Reply{}, fmt.Errorf("%s is a %s, not a BIG-IP", m.Name, m.Role)
	}
	return bigip.Send(ctx, h.dir, c)
}
