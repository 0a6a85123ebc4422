package network

import (
	"context"
	"fmt"

	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
)

// Move brings the network in line with a lab in which the named machine has moved. Machines that are off get their
// addresses and routes when they start.
func Move(ctx context.Context, lab topology.Lab, name string) error {
	if err := Ensure(ctx, lab); err != nil {
		return err
	}
	for _, m := range lab.Machines {
		ns := Namespace(lab.Name, m.Name)
		if !made(ns) || m.Name != name && m.Role != topology.Router {
			continue
		}
		if m.Name == name {
			seg, _ := lab.Segment(m.Interfaces[0].Segment)
			if err := ip(ctx, ns, "addr flush scope global dev "+m.Interfaces[0].Name); err != nil {
				return err
			}
			if err := ip(ctx, fabricNS(lab.Name), fmt.Sprintf("link set %s master %s", lab.Port(name, 0), seg.Bridge)); err != nil {
				return err
			}
		}
		if err := configure(ctx, lab, m); err != nil {
			return err
		}
	}
	return nil
}

// subnetRoutes returns the ip commands that route the subnets behind the gateway, for a party on the fabric whose
// default route does not lead there. With their metric they replace no route of the host that runs the lab.
func subnetRoutes(lab topology.Lab) []string {
	var lines []string
	for _, s := range lab.Segments {
		if s.Gateway.IsValid() {
			lines = append(lines, fmt.Sprintf("route replace %s via %s metric 9000", s.Prefix, lab.Gateway))
		}
	}
	return lines
}
