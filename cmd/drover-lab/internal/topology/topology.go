package topology

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net"
	"net/netip"
)

// Role is the function of a machine in the lab.
type Role string

// The roles of a lab's machines.
const (
	Master Role = "kube-master"
	Node   Role = "kube-node"
	Router Role = "router" // stands in for a BIG-IP
	Client Role = "client" // sends test traffic through a router
	Puppet Role = "puppet" // the Puppet server of the other machines; drover can run there too
)

// A party is an endpoint on the lab's network. These parties are not machines, and their names are reserved. The
// fabric is the lab's main network, which connects all machines except the clients.
const (
	Admin   = "admin"   // the host that runs the lab
	Mirror  = "mirror"  // the artifact mirror and image registry
	Gateway = "gateway" // the fabric's default gateway
	Fabric  = "fabric"  // the namespace that holds the bridges
	// A lab with Services on BIG-IPs has two callers whose answers pass no BIG-IP.
	Office    = "office"     // behind the gateway
	ClassicVM = "classic-vm" // beside the hosts
)

// PuppetServer is the name of the machine with the role Puppet. It is the default server name of
// Puppet agents.
const PuppetServer = "puppet"

// Ports of the mirror's two services.
const (
	MirrorPort   = 80
	RegistryPort = 5000
)

// Lab describes the machines, networks and addresses of a lab: a test environment on one Linux host, created from a
// drover inventory.
type Lab struct {
	Name      string     `json:"name"`
	Inventory string     `json:"inventory"` // its path, for messages
	Segments  []Segment  `json:"segments"`  // the fabric first
	Gateway   netip.Addr `json:"gateway"`   // the default gateway of the cluster's hosts
	Admin     netip.Addr `json:"admin"`     // the address of the host that runs the lab
	Mirror    netip.Addr `json:"mirror"`    // the address of the mirror and registry
	Machines  []Machine  `json:"machines"`
}

// Segment is one layer-2 network: a bridge.
type Segment struct {
	Name   string       `json:"name"`
	Bridge string       `json:"bridge"` // the bridge's interface name
	Prefix netip.Prefix `json:"prefix"`
	// Gateway is the gateway's address in a subnet behind it, and zero in other segments.
	Gateway netip.Addr `json:"gateway,omitzero"`
}

// Kind is the system of a master or node, and the name of its image. The zero value is the usual host.
type Kind string

// The other kinds. Package image describes them.
const (
	Host13 Kind = "host13"
	Bare   Kind = "bare"
	Ubuntu Kind = "ubuntu"
	RHEL   Kind = "rhel"
	VM     Kind = "vm"
)

// SetsOwnAddress reports whether the machine's network service sets its address, from a file on its disk.
func (k Kind) SetsOwnAddress() bool { return k == Ubuntu || k == RHEL || k == VM }

// Machine is one systemd-nspawn container or VM, which stands in for a real host or a BIG-IP, or serves the tests.
type Machine struct {
	Name       string      `json:"name"`
	Role       Role        `json:"role"`
	Interfaces []Interface `json:"interfaces"` // the first is the machine's own address
	Routes     []Route     `json:"routes,omitempty"`
	Without    []string    `json:"without,omitempty"` // Debian packages to uninstall before the first boot
	Kind       Kind        `json:"kind,omitempty"`
	// NoAddress leaves its links without addresses and routes, as when DHCP does not answer.
	NoAddress bool `json:"no_address,omitempty"`
}

// Interface is a machine's link into a segment.
type Interface struct {
	Name    string       `json:"name"`
	Segment string       `json:"segment"`
	Address netip.Prefix `json:"address"`
}

// Route is a static route.
type Route struct {
	Dest netip.Prefix `json:"dest"`
	Via  netip.Addr   `json:"via"`
}

// Address is the machine's own address.
func (m Machine) Address() netip.Addr { return m.Interfaces[0].Address.Addr() }

// User is the account drover-lab and an operator log in as: a BIG-IP's shell
// user is root, a host's is ops.
func (m Machine) User() string {
	if m.Role == Router {
		return "root"
	}
	return "ops"
}

// Fabric is the segment every machine but the clients is on.
func (l Lab) Fabric() Segment { return l.Segments[0] }

// Machine finds a machine by name.
func (l Lab) Machine(name string) (Machine, bool) {
	for _, m := range l.Machines {
		if m.Name == name {
			return m, true
		}
	}
	return Machine{}, false
}

// Segment finds a segment by name.
func (l Lab) Segment(name string) (Segment, bool) {
	for _, s := range l.Segments {
		if s.Name == name {
			return s, true
		}
	}
	return Segment{}, false
}

// RouterOf is the router a client stands behind: the machine that shares the
// client's segment.
func (l Lab) RouterOf(client Machine) (Machine, bool) {
	for _, m := range l.Machines {
		for _, i := range m.Interfaces {
			if m.Role == Router && i.Segment == client.Interfaces[0].Segment {
				return m, true
			}
		}
	}
	return Machine{}, false
}

// Port returns the name of the bridge port for a party's n-th interface. The name is a hash, because interface
// names are limited to 15 bytes. The port's alias holds the party's name.
func (l Lab) Port(party string, n int) string {
	return "p" + digest(l.Name, party, fmt.Sprint(n))[:10]
}

// AliasPrefix, followed by the lab's name, is the alias of the AdminLink interface.
const AliasPrefix = "drover-lab:"

// AdminLink is the name of this machine's interface on the lab's fabric.
func AdminLink(lab string) string { return "dl-" + digest(lab)[:10] }

// MAC is the hardware address of a party's n-th interface: locally administered
// and the same after every power cycle, as a real card's is.
func (l Lab) MAC(party string, n int) net.HardwareAddr {
	sum := sha256.Sum256([]byte(l.Name + "/" + party + "/" + fmt.Sprint(n)))
	mac := net.HardwareAddr(sum[:6])
	mac[0] = mac[0]&^1 | 2 // clear the multicast bit, set the locally administered bit
	return mac
}

// MachineID returns a unique, stable /etc/machine-id for the named machine.
func (l Lab) MachineID(name string) string { return digest("machine-id", l.Name, name)[:32] }

func digest(parts ...string) string {
	h := sha256.New()
	for _, p := range parts {
		fmt.Fprintf(h, "%d:%s", len(p), p)
	}
	return hex.EncodeToString(h.Sum(nil))
}
