package loadbalancer

import (
	"net/netip"
	"slices"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
)

// drainedNodes returns, by name, the nodes whose members `drover node drain` wants drained.
func (s *session) drainedNodes() map[string]*node {
	drained := map[string]*node{}
	for _, n := range typed[*node](s.nodes.List()) {
		if n.drained {
			drained[n.Name] = n
		}
	}
	return drained
}

// drainNodes returns want with the members on drained nodes draining. It only changes pools in which the device has
// found enough members elsewhere up: a pod that is ready may still be out of the device's reach.
func (b backends) drainNodes(want ltm.Service, has ltm.State) ltm.Service {
	if len(b.drained) == 0 {
		return want
	}
	leaves := map[netip.Addr]bool{}
	for _, n := range b.drained {
		leaves[n.address] = true
	}
	for _, one := range b.slices {
		for _, e := range one.endpoints {
			if b.drained[e.node] != nil {
				leaves[e.address] = true
			}
		}
	}
	want.Ports = slices.Clone(want.Ports)
	for i, p := range want.Ports {
		var leaving, staying int
		for _, m := range membersOf(has, p.Protocol, p.Port) {
			switch {
			case leaves[m.Addr.Addr()] && !m.Down && !m.Foreign:
				leaving++
			case m.Serves() && slices.Contains(p.Members, ltm.Member{Addr: m.Addr}):
				staying++
			}
		}
		if !lbconfig.MayDrain(leaving, staying) {
			continue
		}
		want.Ports[i].Members = slices.Clone(p.Members)
		for j, m := range p.Members {
			want.Ports[i].Members[j].Draining = m.Draining || leaves[m.Addr.Addr()]
		}
	}
	return want
}

// drains reports whether a member is listed as draining.
func drains(want ltm.Service, member netip.AddrPort) bool {
	return slices.ContainsFunc(want.Ports, func(p ltm.Port) bool { return slices.Contains(p.Members, ltm.Member{Addr: member, Draining: true}) })
}
