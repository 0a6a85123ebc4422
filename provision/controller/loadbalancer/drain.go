package loadbalancer

import (
	"net/netip"
	"slices"

	"github.com/droverctl/drover/provision/internal/ltm"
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

// drainNodes changes want so that the members on drained nodes drain. It only does so in pools where the device has
// found a member elsewhere up: a pod that is ready may still be out of the device's reach.
func (b backends) drainNodes(want *ltm.Service, has ltm.State) {
	if len(b.drained) == 0 {
		return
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
	for _, p := range want.Ports {
		takesOver := func(m ltm.MemberState) bool {
			return m.Serves() && !leaves[m.Addr.Addr()] && slices.Contains(p.Members, ltm.Member{Addr: m.Addr})
		}
		if !slices.ContainsFunc(membersOf(has, p.Protocol, p.Port), takesOver) {
			continue
		}
		for i, m := range p.Members {
			p.Members[i].Draining = m.Draining || leaves[m.Addr.Addr()]
		}
	}
}
