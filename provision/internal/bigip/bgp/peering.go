package bgp

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
)

// Peering is the BGP peering of a cluster with one BIG-IP.
type Peering struct {
	Cluster     string     // name of the cluster
	BigIP       string     // name of the BIG-IP
	RouterID    netip.Addr // the peer address of the BIG-IP, as the nodes use it
	LocalAS     uint32     // of the BIG-IP
	ClusterAS   uint32     // the same as LocalAS for iBGP
	PodCIDR     netip.Prefix
	ServiceCIDR netip.Prefix
	BlockSize   int // prefix length of the blocks of PodCIDR that Calico assigns to hosts
	Auth
	// Neighbors are the hosts of the inventory, and other members of the cluster, which keep their
	// sessions.
	Neighbors []Neighbor
	// UID distinguishes clusters with the same name. It is written into the description of the peer-group. It is
	// empty if it is unknown, or if the group must not be marked as this cluster's.
	UID string
	// Known lists further addresses that belong to the cluster, such as those of hosts that are being removed.
	Known []netip.Addr
	// Keep means that no neighbor is removed, because the members of the cluster could not be read.
	Keep bool
	live liveState
}

// liveState is what the BIG-IP has reported; see WithLiveState.
type liveState struct {
	routes   []Route
	sessions []Session
}

// Auth is how the TCP MD5 password of the sessions is configured.
type Auth struct {
	Password   inventory.Secret
	NoPassword bool // remove the password; otherwise an existing one stays
	// Replace enters the password even if the BIG-IP has one that cannot be compared, because it is shown encrypted.
	Replace bool
	// OnlyNew applies Password and NoPassword only to a peer-group that does not exist yet.
	OnlyNew bool
	// Reveal includes the password in the configuration. Otherwise there is a comment in its place,
	// which changes nothing when it is pasted.
	Reveal bool
}

// Neighbor is a host of the cluster.
type Neighbor struct {
	Name     string
	Address  netip.Addr
	Services bool           // it announces service addresses: it is a kube_node
	Blocks   []netip.Prefix // its blocks of PodCIDR, if known
	// Kept marks a member that is not in the inventory. It keeps its session and routes, but they
	// are not required, because the member may be about to be removed.
	Kept bool
	// Unreachable marks a host that cannot be reached, so that its session is not required.
	Unreachable bool
}

// New returns the peering of a BIG-IP with the hosts of the inventory. The caller adds the hosts' pod address
// blocks, and any cluster members that the inventory omits.
func New(c *inventory.Cluster, b inventory.BigIP) Peering {
	p := Peering{
		Cluster: c.Name, BigIP: b.Name, RouterID: b.PeerAddress,
		LocalAS: b.ASNumber, ClusterAS: c.Calico.ASNumber,
		PodCIDR: c.PodCIDR, ServiceCIDR: c.ServiceCIDR, BlockSize: c.Calico.BlockSize,
		Auth: Auth{Password: b.Password, NoPassword: b.NoPassword},
	}
	for _, h := range c.KubeMasters {
		p.Neighbors = append(p.Neighbors, Neighbor{Name: h.Name, Address: h.Address})
	}
	for _, h := range c.KubeNodes {
		p.Neighbors = append(p.Neighbors, Neighbor{Name: h.Name, Address: h.Address, Services: true})
	}
	p.Neighbors = slices.DeleteFunc(p.Neighbors, func(n Neighbor) bool { return !b.Near(n.Address) })
	return p
}

// drover's settings for every BIG-IP. The hold time limits how long the route to a dead node stays.
// Calico's own is 240 seconds; BGP uses the lower one. With graceful restart, routes survive a
// restart of calico-node.
const (
	keepalive   = 3 // seconds, as are hold and restartTime
	hold        = 10
	restartTime = 120
	maxPaths    = 8 // number of nodes that share a service address; a BIG-IP supports 64
)

// Group returns the name of the cluster's BGP peer-group: the name of the cluster. A name of only digits and dots
// gets a prefix, because ZebOS, the BIG-IP's routing software, would not read it as a name.
func (p Peering) Group() string {
	if strings.Trim(p.Cluster, "0123456789.") == "" {
		return "cluster-" + p.Cluster
	}
	return p.Cluster
}

// MaxPrefix returns the number of prefixes in one session above which a BIG-IP logs a warning. It is twice the
// number of blocks in the pod network, and at least 1000, so that it does not depend on the number of hosts
// and leaves room for individual service addresses. Exceeding it does not end the session: otherwise any user
// could disconnect the cluster by creating services with externalTrafficPolicy: Local.
func (p Peering) MaxPrefix() int {
	return max(2<<max(0, p.BlockSize-p.PodCIDR.Bits()), 1000)
}

// sorted returns the neighbors by address, without duplicates.
func (p Peering) sorted() []Neighbor {
	out := slices.Clone(p.Neighbors)
	slices.SortStableFunc(out, func(a, b Neighbor) int { return a.Address.Compare(b.Address) })
	return slices.CompactFunc(out, func(a, b Neighbor) bool { return a.Address == b.Address })
}

// inInventory returns the neighbors that are in the inventory.
func (p Peering) inInventory() []Neighbor {
	return slices.DeleteFunc(p.sorted(), func(n Neighbor) bool { return n.Kept })
}

// required returns the neighbors whose sessions and routes are required.
func (p Peering) required() []Neighbor {
	return slices.DeleteFunc(p.sorted(), func(n Neighbor) bool { return n.Kept || n.Unreachable })
}
