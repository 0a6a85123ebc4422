package calico

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/droverctl/drover/inventory"
)

// Network holds the inventory's address and BGP settings, from which Calico's configuration objects are made.
type Network struct {
	ASNumber    uint32 // of the cluster
	PodCIDR     netip.Prefix
	ServiceCIDR netip.Prefix
	BlockSize   int // prefix length of an address block
	MaxBlocks   int // maximum number of blocks per node; 0 means Calico's own limit
	// KeepSource are the networks to which pods connect without source NAT. To others,
	// a node replaces the source address by its own (natOutgoing), because outside
	// hosts have routes to nodes, but only to pods if a BIG-IP announces them. Replies to
	// connections from outside are never changed.
	KeepSource []netip.Prefix
	// VXLAN encapsulates the packets between pods whose hosts are in different subnets.
	VXLAN bool
	// RouteReflectors names the nodes that act as BGP route reflectors. Their Node objects need
	// [RouteReflectorAnnotation]. If there are none, the nodes form a full mesh.
	RouteReflectors []string
	Peers           []Peer
}

// Peer is a BIG-IP as the nodes see it.
type Peer struct {
	Name     string
	Address  netip.Addr
	ASNumber uint32 // the same as the cluster's for iBGP
	// Accept lists the prefixes that nodes accept from the BIG-IP, including longer ones within them. Prefixes of
	// pods and services are never accepted.
	Accept   []netip.Prefix
	Password inventory.Secret
	// SomeFar means that Nodes with its [FarLabel] have no session with it.
	SomeFar bool
}

// NetworkOf returns the network of an inventory.
func NetworkOf(c *inventory.Cluster) Network {
	n := Network{
		ASNumber:    c.Calico.ASNumber,
		PodCIDR:     c.PodCIDR,
		ServiceCIDR: c.ServiceCIDR,
		BlockSize:   c.Calico.BlockSize,
		MaxBlocks:   c.Calico.MaxBlocksPerHost,
		KeepSource:  c.Calico.KeepSource,
		VXLAN:       c.Calico.VXLAN(),
	}
	if c.Calico.Topology == inventory.TopologyRouteReflectors {
		n.RouteReflectors = c.Calico.RouteReflectors
	}
	for _, b := range c.BigIPs {
		n.Peers = append(n.Peers, peerOf(b))
	}
	return n
}

func peerOf(b inventory.BigIP) Peer {
	return Peer{Name: b.Name, Address: b.PeerAddress, ASNumber: b.ASNumber, Accept: b.Accept, Password: b.Password, SomeFar: len(b.Subnets) > 0}
}

// check returns an error for settings that Calico does not support. The inventory has already
// checked the rest.
func (n Network) check() error {
	var errs []error
	if !n.PodCIDR.IsValid() || !n.PodCIDR.Addr().Is4() || n.PodCIDR != n.PodCIDR.Masked() {
		errs = append(errs, fmt.Errorf("pod CIDR %s is not an IPv4 network", n.PodCIDR))
	}
	if !n.ServiceCIDR.IsValid() || !n.ServiceCIDR.Addr().Is4() || n.ServiceCIDR != n.ServiceCIDR.Masked() {
		errs = append(errs, fmt.Errorf("service CIDR %s is not an IPv4 network", n.ServiceCIDR))
	}
	if n.BlockSize < max(20, n.PodCIDR.Bits()) || n.BlockSize > 32 {
		errs = append(errs, fmt.Errorf("block size %d is not one of Calico's (20 to 32, and within %s)", n.BlockSize, n.PodCIDR))
	}
	seen := map[string]bool{}
	for _, p := range n.Peers {
		if seen[p.Name] || p.Name == "" {
			errs = append(errs, fmt.Errorf("BIG-IP %q: the name is empty or taken", p.Name))
		}
		seen[p.Name] = true
		if err := CheckPassword(p.Password); err != nil {
			errs = append(errs, fmt.Errorf("BIG-IP %q: %w", p.Name, err))
		}
	}
	return errors.Join(errs...)
}

// CheckPassword refuses BGP passwords that the nodes or the BIG-IP do not support. The kernel's TCP MD5 keys have
// at most 80 bytes, the configuration of BIRD (on the nodes) cannot escape quotes, and ZebOS (on the BIG-IP) only
// accepts a single word. The error does not contain the password.
func CheckPassword(s inventory.Secret) error {
	if !s.IsSet() {
		return nil
	}
	password := s.Reveal()
	if password == "" || len(password) > 80 {
		return errors.New("the BGP password must have 1 to 80 characters")
	}
	for _, c := range []byte(password) {
		if c <= ' ' || c > '~' || c == '"' {
			return errors.New("the BGP password may have letters, digits and punctuation, but no space and no double quote")
		}
	}
	return nil
}
