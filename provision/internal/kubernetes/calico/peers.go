package calico

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	v3 "github.com/projectcalico/api/pkg/apis/projectcalico/v3"
	"github.com/projectcalico/api/pkg/lib/numorstring"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/droverctl/drover/inventory"
)

// A Node with the annotation RouteReflectorAnnotation and the value [RouteReflectorCluster] is a
// route reflector. It leaves the mesh at once.
const (
	RouteReflectorAnnotation = "projectcalico.org/RouteReflectorClusterID"
	RouteReflectorCluster    = "224.0.0.1"
)

// ReflectorsPeer is the name of the BGPPeer that connects all nodes to the route reflectors. No BIG-IP's
// BGPPeer can have this name, because the names of BIG-IPs have no dots.
const ReflectorsPeer = prefix + "route.reflectors"

// PeerName returns the name of a BIG-IP's BGPPeer and BGPFilter.
func PeerName(bigip string) string { return prefix + bigip }

// FarLabel returns the label of the Nodes in whose subnets a BIG-IP has no address. It could not route to their pods, so
// they have no session with it.
func FarLabel(bigip string) string { return "far.drover.io/" + bigip }

// PeerKind returns the kind of BGPPeers, as they are stored.
func PeerKind() schema.GroupKind { return schema.GroupKind{Group: Group, Kind: v3.KindBGPPeer} }

// PasswordField returns the path of the password in a BGPPeer.
func PasswordField() []string { return []string{"spec", "password"} }

// BigIPOf returns the BIG-IP of a BGPPeer that drover created, or "".
func BigIPOf(peer *unstructured.Unstructured) string {
	name, own := strings.CutPrefix(peer.GetName(), prefix)
	if !own || strings.Contains(name, ".") || !Owned(peer) { // a BIG-IP's name has no dot
		return ""
	}
	return name
}

// PeerOf returns the BGPPeer of a BIG-IP.
func PeerOf(f5 inventory.BigIP) *unstructured.Unstructured { return peer(peerOf(f5)) }

// peer returns the BGPPeer that gives every host a session with one BIG-IP. Masters are included, because pods run
// there as well. Without a node selector it applies to every node, so that a host is reachable as soon as its Node
// exists.
func peer(p Peer) *unstructured.Unstructured {
	spec := v3.BGPPeerSpec{
		PeerIP:        p.Address.String(),
		ASNumber:      numorstring.ASNumber(p.ASNumber),
		SourceAddress: v3.SourceAddressUseNodeIP, // the BIG-IP has this address as its neighbor
		Filters:       []string{PeerName(p.Name)},
	}
	if p.SomeFar {
		spec.NodeSelector = "!has(" + FarLabel(p.Name) + ")"
	}
	if p.Password.IsSet() {
		spec.Password = passwordIn(SecretName, p.Name)
	}
	return custom(v3.KindBGPPeer, PeerName(p.Name), spec)
}

// filter returns the filter for the sessions with a BIG-IP. BIRD applies the first rule that matches.
// After the last rule, Calico's own follow: for export calico_export_to_bgp_peers and then reject, for
// import accept (confd/etc/calico/confd/templates/bird.cfg.template, "Global peers").
//
// Only the node's own blocks and the service addresses are exported:
//
//   - Routes from other BGP speakers are rejected (RemotePeers is "source ~ [ RTS_BGP ]",
//     confd/pkg/resource/template/template_funcs.go). Calico's sessions are multihop, and on an
//     external one BIRD replaces the next hop of all routes by its own address (BIRD 1.6.8,
//     proto/bgp/attrs.c). Without this rule, an eBGP BIG-IP would receive each block from every
//     node of the mesh, and spread a node's traffic over all of them. On iBGP, BIRD only forwards
//     routes if it is a route reflector.
//   - Service addresses are static routes of BIRD (bird_ipam.cfg.template). They only exist on nodes
//     that may announce them; a master only has learned ones.
//   - With VXLAN, routes that lead to a link are rejected. Felix then installs those to other hosts' blocks, BIRD learns
//     them from the kernel, and an eBGP BIG-IP would again receive each block from every node.
//   - Prefixes of pods that are longer than a block are rejected: these are single pods, of a block
//     that is being claimed or released.
//   - Calico's own rules accept the rest, the blocks of this node.
//
// Prefixes that the inventory accepts are imported, except those of the cluster itself, even under
// 0.0.0.0/0: an aggregate on the BIG-IP would otherwise route traffic between pods through it.
//
// Calico 3.30 has neither peerType nor communities in its rules; none is needed.
func filter(n Network, p Peer) *unstructured.Unstructured {
	pods, services := n.PodCIDR, n.ServiceCIDR
	export := []v3.BGPFilterRuleV4{
		{Action: v3.Reject, Source: v3.BGPFilterSourceRemotePeers},
		rule(v3.Accept, v3.In, services),
		rule(v3.Reject, v3.NotIn, pods),
	}
	if n.VXLAN {
		// Calico's patterns cannot say "any link": * also matches a host's own blocks, which have none.
		for letter := 'a'; letter <= 'z'; letter++ {
			export = append(export, v3.BGPFilterRuleV4{Action: v3.Reject, Interface: string(letter) + "*"})
		}
	}
	if n.BlockSize < 32 {
		longer, all := int32(n.BlockSize)+1, int32(32)
		single := rule(v3.Reject, v3.In, pods)
		single.PrefixLength = &v3.BGPFilterPrefixLengthV4{Min: &longer, Max: &all}
		export = append(export, single)
	}
	imports := []v3.BGPFilterRuleV4{rule(v3.Reject, v3.In, pods), rule(v3.Reject, v3.In, services)}
	for _, accept := range p.Accept {
		imports = append(imports, rule(v3.Accept, v3.In, accept))
	}
	imports = append(imports, v3.BGPFilterRuleV4{Action: v3.Reject})
	return custom(v3.KindBGPFilter, PeerName(p.Name), v3.BGPFilterSpec{ExportV4: export, ImportV4: imports})
}

func rule(action v3.BGPFilterAction, op v3.BGPFilterMatchOperator, cidr netip.Prefix) v3.BGPFilterRuleV4 {
	return v3.BGPFilterRuleV4{Action: action, MatchOperator: op, CIDR: cidr.Masked().String()}
}

// reflectors returns the BGPPeer of every node with the route reflectors, which also have sessions
// with each other. They are selected by the host name label, which every Node has.
func reflectors(n Network) *unstructured.Unstructured {
	names := slices.Sorted(slices.Values(n.RouteReflectors))
	for i, name := range names {
		names[i] = fmt.Sprintf("'%s'", name)
	}
	return custom(v3.KindBGPPeer, ReflectorsPeer, v3.BGPPeerSpec{
		NodeSelector: "all()",
		PeerSelector: fmt.Sprintf("kubernetes.io/hostname in { %s }", strings.Join(names, ", ")),
	})
}
