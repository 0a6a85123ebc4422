package lab

import (
	"context"

	"github.com/droverctl/drover/cmd/drover-lab/internal/machine"
	"github.com/droverctl/drover/cmd/drover-lab/internal/network"
	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
)

// This file injects network faults into a lab: partitions (Cut, Heal) and bandwidth limits (Shape). Each method
// first opens and locks the lab with l.change.

// Cut blocks traffic between the parties a and b of the named lab. A party is a network endpoint, such as a
// machine or the mirror. If b is network.Everyone, a is isolated completely.
func (l Labs) Cut(ctx context.Context, name, a, b string) error {
	h, done, err := l.change(ctx, name, "cut")
	if err != nil {
		return err
	}
	defer done()
	return network.Cut{A: a, B: b}.Apply(ctx, h.lab)
}

// Heal undoes the Cut between a and b. If b is network.Everyone, it undoes every cut that involves a.
func (l Labs) Heal(ctx context.Context, name, a, b string) error {
	h, done, err := l.change(ctx, name, "heal")
	if err != nil {
		return err
	}
	defer done()
	if b != network.Everyone {
		return network.Cut{A: a, B: b}.Heal(ctx, h.lab)
	}
	cuts, err := network.Cuts(ctx, h.lab)
	if err != nil {
		return err
	}
	if a != topology.Gateway { // the extra cut makes Heal fail for an unknown name, even if there are no cuts
		cuts = append(cuts, network.Cut{A: a, B: b})
	}
	for _, c := range cuts {
		if c.A != a && c.B != a {
			continue
		}
		if err := c.Heal(ctx, h.lab); err != nil {
			return err
		}
	}
	return nil
}

// Shape limits the bandwidth of a party in both directions. The limit persists across power cycles.
func (l Labs) Shape(ctx context.Context, name, party string, rate network.Rate) error {
	h, done, err := l.change(ctx, name, "shape")
	if err != nil {
		return err
	}
	defer done()
	if m, ok := h.lab.Machine(party); ok {
		on, err := h.power(m).On()
		if err != nil {
			return err
		}
		if !on { // a machine that is off has no links; the saved rate is applied when it starts
			return machine.SaveRate(h.dir, party, rate)
		}
	}
	if err := network.Shape(ctx, h.lab, party, rate); err != nil {
		return err
	}
	return machine.SaveRate(h.dir, party, rate)
}
