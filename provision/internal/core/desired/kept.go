package desired

import (
	"net/netip"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
)

// Kept describes the cluster members that are missing from the inventory. drover keeps them as load balancer
// backends and BGP neighbors, so that an accidentally omitted inventory file disconnects no host.
type Kept struct {
	Members []cluster.Machine
	// Known are the addresses of all members, including those that are being removed. They identify the BGP
	// neighbors of a BIG-IP that belong to this cluster.
	Known []netip.Addr
	// Passwords names the BIG-IPs whose BGP sessions have a password that the inventory does not contain.
	Passwords []string
	// Waiting names the BIG-IPs whose password the inventory changes. That is left to `drover bgp password`.
	Waiting []string
	// PasswordsUnread means that the cluster's passwords could not be read, so that any may be waiting.
	PasswordsUnread bool
	// Unknown means that the cluster did not answer, so that there may be other members.
	Unknown bool
}

// Backends returns the API servers for each host's local load balancer: the masters of the inventory, and the kept
// ones.
func (k Kept) Backends(c *inventory.Cluster) []manifests.Backend {
	var out []manifests.Backend
	for _, m := range c.KubeMasters {
		out = append(out, manifests.Backend{Name: m.Name, Address: m.Address})
	}
	for _, m := range k.Members {
		if m.Master && notInInventory(c, m) {
			out = append(out, manifests.Backend{Name: m.Name, Address: m.Address})
		}
	}
	return out
}

// Peering returns the BGP peering that a BIG-IP should have with the cluster.
func (k Kept) Peering(c *inventory.Cluster, f5 inventory.BigIP) bgp.Peering {
	p := bgp.New(c, f5)
	p.Keep, p.Known = k.Unknown, k.Known // Keep: remove no neighbor, since the member list may be incomplete
	waits := slices.Contains(k.Waiting, f5.Name)
	p.OnlyNew = k.PasswordsUnread || waits
	if waits && !slices.Contains(k.Passwords, f5.Name) { // the hosts do not sign yet
		p.Auth = bgp.Auth{}
	}
	for _, m := range k.Members {
		if notInInventory(c, m) && f5.Near(m.Address) {
			p.Neighbors = append(p.Neighbors, bgp.Neighbor{Name: m.Name, Address: m.Address, Services: !m.Master, Kept: true})
		}
	}
	return p
}

// notInInventory reports whether a member has an address that no host of the inventory has. It compares
// addresses, because a renamed host may still have a Node under its old name.
func notInInventory(c *inventory.Cluster, m cluster.Machine) bool {
	_, named := c.HostAt(m.Address)
	return m.Address.IsValid() && !named
}
