package network

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"

	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
)

// This file has the callers of Services to which the hosts do not answer through a BIG-IP: an office behind the gateway,
// and a VM beside the hosts. Each is a namespace without a machine.

// EnsureCallers makes the two anew, and routes virtual addresses at the gateway.
func EnsureCallers(ctx context.Context, lab topology.Lab, virtuals []topology.Route) error {
	office, gateway := Namespace(lab.Name, topology.Office), topology.OfficeNetwork().Addr().Next()
	var lines []string
	for _, r := range virtuals {
		lines = append(lines, fmt.Sprintf("route replace %s via %s", r.Dest, r.Via))
	}
	have, err := links(ctx, fabricNS(lab.Name))
	if err != nil {
		return err
	}
	if have[topology.Office] {
		lines = append(lines, "link del "+topology.Office)
	}
	if !exists(office) {
		if err := ip(ctx, "", "netns add "+office); err != nil {
			return err
		}
	}
	if err := ip(ctx, fabricNS(lab.Name), append(lines, fmt.Sprintf("link add %s up type veth peer name eth0 netns %s", topology.Office, office),
		fmt.Sprintf("addr add %s/24 dev %s", gateway, topology.Office))...); err != nil {
		return err
	}
	if err := ip(ctx, office, fmt.Sprintf("addr add %s/24 dev eth0", gateway.Next()), "link set eth0 up", "route add default via "+gateway.String()); err != nil {
		return err
	}
	vm := topology.Machine{
		Name: topology.ClassicVM, Routes: []topology.Route{{Dest: netip.PrefixFrom(netip.IPv4Unspecified(), 0), Via: lab.Gateway}},
		Interfaces: []topology.Interface{{Name: "eth0", Segment: topology.Fabric, Address: onFabric(lab, lab.LowestFree())}},
	}
	if wired, err := Attached(ctx, lab, vm); err != nil || !wired {
		return cmp.Or(err, Attach(ctx, lab, vm))
	}
	if err := ip(ctx, Namespace(lab.Name, vm.Name), "addr flush scope global dev eth0"); err != nil { // a new host may have its address
		return err
	}
	return configure(ctx, lab, vm)
}
