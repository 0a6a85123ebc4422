package calico

import (
	"net/netip"
	"slices"
	"strings"

	v3 "github.com/projectcalico/api/pkg/apis/projectcalico/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// KeepSourcePools begins the names of the IP pools for Network.KeepSource.
const KeepSourcePools = prefix + "keep-source-"

// PoolKind returns the kind of IPPools, as they are stored.
func PoolKind() schema.GroupKind { return schema.GroupKind{Group: Group, Kind: v3.KindIPPool} }

// keepsAll reports whether pods keep their addresses to all networks.
func (n Network) keepsAll() bool {
	return slices.ContainsFunc(n.KeepSource, func(p netip.Prefix) bool { return p.Bits() == 0 })
}

// pool returns the pods' IP pool. Within a subnet it has no encapsulation, because the BIG-IPs route directly to the
// nodes, and the nodes to each other.
func pool(n Network) *unstructured.Unstructured {
	spec := v3.IPPoolSpec{CIDR: n.PodCIDR.String(), BlockSize: n.BlockSize, IPIPMode: v3.IPIPModeNever, VXLANMode: v3.VXLANModeNever, NodeSelector: "all()"}
	if n.VXLAN {
		spec.VXLANMode = v3.VXLANModeCrossSubnet
	}
	obj := custom(v3.KindIPPool, PoolName, spec)
	must(unstructured.SetNestedField(obj.Object, !n.keepsAll(), "spec", "natOutgoing")) // the type omits false, which would leave it to others
	return obj
}

// keepSourcePools returns pools that give no address and are announced to no peer: Calico translates nothing that goes to a
// pool. They leave out the cluster's own networks, which would not be announced either, and do not overlap.
func keepSourcePools(n Network) (pools []*unstructured.Unstructured) {
	if n.keepsAll() {
		return nil
	}
	taken := []netip.Prefix{n.PodCIDR, n.ServiceCIDR}
	for _, network := range slices.SortedFunc(slices.Values(n.KeepSource), func(a, b netip.Prefix) int { return a.Bits() - b.Bits() }) {
		for _, p := range without(network, taken) {
			pools = append(pools, custom(v3.KindIPPool, KeepSourcePools+strings.NewReplacer(".", "-", "/", "-").Replace(p.String()), v3.IPPoolSpec{
				CIDR: p.String(), BlockSize: 32, Disabled: true, DisableBGPExport: true,
				IPIPMode: v3.IPIPModeNever, VXLANMode: v3.VXLANModeNever, NodeSelector: "!all()",
			}))
		}
		taken = append(taken, network)
	}
	return pools
}

// without returns the fewest IPv4 networks that cover p and nothing of holes.
func without(p netip.Prefix, holes []netip.Prefix) []netip.Prefix {
	switch {
	case !slices.ContainsFunc(holes, p.Overlaps):
		return []netip.Prefix{p}
	case slices.ContainsFunc(holes, func(h netip.Prefix) bool { return h.Overlaps(p) && h.Bits() <= p.Bits() }):
		return nil
	}
	upper := p.Addr().As4()
	upper[p.Bits()/8] |= 0x80 >> (p.Bits() % 8)
	return append(without(netip.PrefixFrom(p.Addr(), p.Bits()+1), holes), without(netip.PrefixFrom(netip.AddrFrom4(upper), p.Bits()+1), holes)...)
}
