package loadbalancer

import (
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/listing"
)

// This file decides which addresses can be members. A team that may write EndpointSlices could otherwise publish all that
// the BIG-IP reaches, from an address that firewalls trust.

// hostAddress returns the address that drover has recorded for a host. What a Node says of itself is its own word.
func (s *session) hostAddress(name string) netip.Addr {
	recorded, _ := lookUp[*corev1.ConfigMap](s.hosts, "kube-system/"+manifests.AddressesName)
	if recorded == nil {
		return netip.Addr{}
	}
	a, _ := netip.ParseAddr(recorded.Data[name])
	return a
}

// vet leaves out of b what may not be a member of a Service. What the device has already stays, unless another namespace's
// pod has the address by now.
func (s *session) vet(b backends, key ltm.Key, has ltm.State) (backends, []notice) {
	if !s.config.PodCIDR.IsValid() {
		return b, nil
	}
	members, kept, awaits := map[netip.Addr]bool{}, map[netip.Addr]bool{}, false
	for _, p := range has.Ports {
		for _, m := range p.Members {
			members[m.Addr.Addr()] = !m.Foreign
		}
	}
	if b.kind == lbconfig.Nodes {
		b.nodes = slices.DeleteFunc(b.nodes, func(n *node) bool {
			recorded := s.hostAddress(n.Name)
			return n.address != recorded && (recorded.IsValid() || !members[n.address])
		})
		return b, nil
	}
	b.refused = map[netip.Addr]bool{}
	var outside []netip.Addr // refused, and not just unknown so far
	for _, one := range b.slices {
		for _, e := range one.endpoints {
			own, others := s.podsAt(e.address, key.Namespace)
			isPods := s.config.PodCIDR.Contains(e.address)
			switch {
			case own || ltm.Within(netip.PrefixFrom(e.address, 32), s.config.Namespace(key.Namespace).MemberNetworks):
			case members[e.address] && !(isPods && others):
				kept[e.address] = kept[e.address] || !isPods && e.pod == ""
			case others && isPods || !isPods && e.pod == "":
				b.refused[e.address], outside, awaits = true, append(outside, e.address), awaits || isPods
			default:
				b.refused[e.address], awaits = true, true
			}
		}
	}
	s.awaitPods(key, awaits)
	maps.DeleteFunc(kept, func(_ netip.Addr, is bool) bool { return !is })
	var notices []notice
	if len(outside) > 0 {
		slices.SortFunc(outside, netip.Addr.Compare)
		notices = append(notices, warning("MembersRefused", "%s cannot be a member: it is no pod of this namespace. The inventory allows others with %s",
			listing.Short(texts(outside), 3), networksLine(key, outside)).as(refused))
	}
	if all := slices.SortedFunc(maps.Keys(kept), netip.Addr.Compare); len(all) > 0 {
		notices = append(notices, warning("MembersNotAllowed", "it keeps members that are not its pods, but gets none of them back once it has lost it. The inventory needs %s",
			networksLine(key, all)).as(fromEarlier))
	}
	return b, notices
}

// podsAt reports whether a pod of the namespace has an address, and whether one of another has.
func (s *session) podsAt(a netip.Addr, namespace string) (own, others bool) {
	for _, p := range indexed[*pod](s.pods, byAddress, a.String()) {
		if s.config.PodCIDR.Contains(a) || a == s.hostAddress(p.node) {
			own, others = own || p.Namespace == namespace, others || p.Namespace != namespace
		}
	}
	return own, others
}

// awaitPods notes whether a Service has endpoints whose pods the cache may be about to get.
func (s *session) awaitPods(key ltm.Key, awaits bool) {
	if !awaits {
		s.awaiting.Delete(key)
	} else if _, already := s.awaiting.Swap(key, true); !already { // one may have come in between
		s.enqueue(key)
	}
}

func texts(all []netip.Addr) (out []string) {
	for _, a := range all {
		out = append(out, a.String())
	}
	return out
}

func networksLine(key ltm.Key, all []netip.Addr) string {
	var networks []string
	for _, a := range all[:min(len(all), 8)] {
		networks = append(networks, strconv.Quote(a.String()+"/32"))
	}
	return line(key.Namespace, "member_networks", "["+strings.Join(networks, ", ")+"]")
}
