package loadbalancer

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
)

// backends is what the members of one Service are made from.
type backends struct {
	kind    lbconfig.Members
	slices  []*slice
	gated   map[types.UID]*pod  // its pods that would be ready, if they have lbconfig.NamespaceLabel and are the members
	nodes   []*node             // only if they are the members
	general []notice            // of translate
	refused map[netip.Addr]bool // see vet
	drained map[string]*node    // see drainedNodes
}

// cachedBackends reads the caches.
func (s *session) cachedBackends(key ltm.Key) backends {
	var nodes []*node
	if s.config.Members == lbconfig.Nodes {
		nodes = typed[*node](s.nodes.List())
	}
	return s.backends(indexed[*slice](s.slices, byService, key.String()), nodes)
}

// liveBackends asks the API, which answers from etcd.
func (s *session) liveBackends(ctx context.Context, key ltm.Key) (backends, error) {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	list, err := s.API.DiscoveryV1().EndpointSlices(key.Namespace).List(ctx, metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=" + key.Name})
	if err != nil {
		return backends{}, fmt.Errorf("the members stay, because the EndpointSlices cannot be read: %w", err)
	}
	var found []*slice
	for i := range list.Items {
		found = append(found, slimSlice(&list.Items[i]))
	}
	var nodes []*node
	for page := (metav1.ListOptions{Limit: 100}); s.config.Members == lbconfig.Nodes; {
		list, err := s.API.CoreV1().Nodes().List(ctx, page)
		if err != nil {
			return backends{}, fmt.Errorf("the members stay, because the Nodes cannot be read: %w", err)
		}
		for i := range list.Items {
			nodes = append(nodes, slimNode(&list.Items[i]))
		}
		if page.Continue = list.Continue; page.Continue == "" {
			break
		}
	}
	return s.backends(found, nodes), nil
}

func (s *session) backends(found []*slice, nodes []*node) backends {
	b := backends{kind: s.config.Members, slices: found, nodes: nodes, gated: map[types.UID]*pod{}, drained: s.drainedNodes()}
	if b.kind == lbconfig.Nodes {
		return b
	}
	for _, one := range found {
		for _, e := range one.endpoints {
			if p, ok := lookUp[*pod](s.pods, one.Namespace+"/"+e.pod); ok && p.UID == e.uid && p.fit {
				b.gated[p.UID] = p
			}
		}
	}
	return b
}

func active(m ltm.Member) bool { return !m.Draining }

func (b backends) members(s *corev1.Service, p corev1.ServicePort) []ltm.Member {
	if b.kind == lbconfig.Nodes {
		return b.nodeMembers(s, p)
	}
	return b.podMembers(p)
}

// each visits the endpoints that are to be members for a port. A pod that only waits for its gate is one: the gate
// opens when it is up. Pods that terminate drain, unless no other is ready: then those that still serve get the new
// connections too, as from kube-proxy.
func (b backends) each(p corev1.ServicePort, visit func(e endpoint, port uint16, draining bool)) {
	anyReady := false
	for _, terminating := range []bool{false, true} {
		for _, one := range b.slices {
			port, has := one.ports[p.Name]
			for _, e := range one.endpoints {
				switch {
				case !has || e.terminating != terminating || b.refused[e.address]:
				case terminating:
					visit(e, port, anyReady || !e.serving)
				case e.ready || b.gated[e.uid] != nil:
					anyReady = true
					visit(e, port, false)
				}
			}
		}
	}
}

func (b backends) podMembers(p corev1.ServicePort) []ltm.Member {
	set := memberSet{}
	b.each(p, func(e endpoint, port uint16, draining bool) { set.add(netip.AddrPortFrom(e.address, port), draining) })
	return set.sorted()
}

// lacks reports whether there are ready pods, and none has a port.
func (b backends) lacks(p corev1.ServicePort) bool {
	return slices.ContainsFunc(b.slices, func(s *slice) bool { return slices.ContainsFunc(s.endpoints, func(e endpoint) bool { return e.ready }) }) &&
		!slices.ContainsFunc(b.slices, func(s *slice) bool { return s.ports[p.Name] != 0 })
}

// unfit returns the pods of a port that Kubernetes lists as not serving.
func (b backends) unfit(p corev1.ServicePort) (all []netip.AddrPort) {
	for _, one := range b.slices {
		for _, e := range one.endpoints {
			if port, has := one.ports[p.Name]; has && !e.ready && !e.serving && b.gated[e.uid] == nil && b.kind == lbconfig.Pods {
				all = append(all, netip.AddrPortFrom(e.address, port))
			}
		}
	}
	return all
}

// nodeMembers returns the ready nodes. With externalTrafficPolicy Local those are the ones with pods, and they drain
// with their pods. Otherwise cordoned nodes drain, unless all are cordoned.
func (b backends) nodeMembers(s *corev1.Service, p corev1.ServicePort) []ltm.Member {
	if p.NodePort == 0 {
		return nil
	}
	serving := map[string]bool{} // by the names of the nodes with pods
	b.each(p, func(e endpoint, _ uint16, draining bool) { serving[e.node] = serving[e.node] || !draining })
	usable := func(n *node) bool { return n.address.IsValid() && n.ready }
	anyOpen := slices.ContainsFunc(b.nodes, func(n *node) bool { return usable(n) && !n.cordoned })
	set := memberSet{}
	for _, n := range b.nodes {
		member := netip.AddrPortFrom(n.address, uint16(p.NodePort))
		switch serves, hasPods := serving[n.Name]; {
		case !usable(n):
		case !isLocal(s):
			set.add(member, n.cordoned && anyOpen)
		case hasPods:
			set.add(member, !serves)
		}
	}
	return set.sorted()
}

// memberSet has whether each member drains. An address may be in two slices, also as that of an old and a new pod.
type memberSet map[netip.AddrPort]bool

func (s memberSet) add(a netip.AddrPort, draining bool) {
	if before, there := s[a]; !there || before {
		s[a] = draining
	}
}

func (s memberSet) sorted() []ltm.Member {
	var out []ltm.Member
	for _, a := range slices.SortedFunc(maps.Keys(s), netip.AddrPort.Compare) {
		out = append(out, ltm.Member{Addr: a, Draining: s[a]})
	}
	return out
}

// portOf returns what a device has for a port.
func portOf(has ltm.State, protocol ltm.Protocol, port uint16) ltm.PortState {
	for _, p := range has.Ports {
		if p.Protocol == protocol && p.Port == port {
			return p
		}
	}
	return ltm.PortState{}
}

func membersOf(has ltm.State, protocol ltm.Protocol, port uint16) []ltm.MemberState {
	return portOf(has, protocol, port).Members
}

// shrinks reports whether want takes from a pool its last member, or more than half of its members without a word on
// them. A cache that is empty or old looks like that.
func shrinks(want ltm.Service, has ltm.State) bool {
	return slices.ContainsFunc(want.Ports, func(p ltm.Port) bool {
		listed := map[netip.AddrPort]bool{}
		for _, m := range p.Members {
			listed[m.Addr] = true
		}
		serving, vanished := 0, 0
		for _, m := range membersOf(has, p.Protocol, p.Port) {
			if !m.Draining && !m.Foreign {
				if serving++; !listed[m.Addr] {
					vanished++
				}
			}
		}
		return 2*vanished > serving || serving > 0 && !slices.ContainsFunc(p.Members, active)
	})
}

// arrivals returns the pods that wait at their gates, and are up in all pools that they belong to. A pod that
// want drains with its node is not waited for. Nor is a port on which no member is up: there is no request to lose.
func (b backends) arrivals(s *corev1.Service, want ltm.Service, has ltm.State) map[types.UID]bool {
	up := map[types.UID]bool{}
	for uid, p := range b.gated {
		if p.closed {
			up[uid] = true
		}
	}
	for _, p := range s.Spec.Ports {
		if len(up) == 0 || p.Protocol == corev1.ProtocolSCTP {
			continue
		}
		members := membersOf(has, ltm.Protocol(p.Protocol), uint16(p.Port))
		if !slices.ContainsFunc(members, ltm.MemberState.Serves) {
			continue
		}
		b.each(p, func(e endpoint, port uint16, _ bool) {
			addr := netip.AddrPortFrom(e.address, port)
			if up[e.uid] && !drains(want, addr) && !slices.ContainsFunc(members, func(m ltm.MemberState) bool {
				return m.Addr == addr && m.Up && !m.Draining
			}) {
				delete(up, e.uid)
			}
		})
	}
	return up
}
