package preflight

import (
	"net/netip"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
)

// Link is a TCP connection that a host needs to make to another host or a BIG-IP.
type Link struct {
	From, To string         // names in the inventory
	At       netip.AddrPort // the destination
	For      string         // what listens there
	// Required means that the cluster cannot start without it.
	Required bool
	Listener Listener
}

// Listener says what listens at a link's destination. A refused connection only proves a network problem if the port is known to
// be open.
type Listener string

// The kinds of listener.
const (
	Listening    Listener = "listening"
	NotListening Listener = "not listening" // a temporary listener may be started for the test
	Unknown      Listener = "unknown"
	Peer         Listener = "peer" // a BIG-IP, which may refuse hosts that are not its neighbors yet
	// Signed is a BIG-IP with a BGP password. It silently drops unsigned packets from its neighbors, like a firewall.
	Signed Listener = "signed"
	// KnowsSource is BIRD on a host that has the source as a peer. With a password it drops unsigned packets too.
	KnowsSource Listener = "knows the source"
)

// fullMesh is the largest number of joining hosts for which all pairs are tested. Pairs grow quadratically, so above it a joining
// node is paired only with masters, members and the adjacent hosts in the inventory.
const fullMesh = 16

// Links returns the connections to test: those from and to hosts that are about to join the cluster. present
// reports whether a host is reachable. Connections between members (hosts that have joined) are not tested,
// because a BGP speaker treats a second connection from its peer as a restart.
func Links(c *inventory.Cluster, facts map[string]hostfacts.Facts, present func(host string) bool) []Link {
	l := links{c: c, facts: facts, joining: map[string]int{}}
	for _, h := range c.Hosts() {
		if !present(h.Name) {
			continue
		}
		l.hosts = append(l.hosts, h)
		if f, known := facts[h.Name]; known && !f.Drover.Member {
			l.joining[h.Name] = len(l.joining)
		}
	}
	l.controlPlane()
	l.mesh()
	l.bigIPs()
	l.fanOut()
	return l.out
}

// links builds the result of Links.
type links struct {
	c       *inventory.Cluster
	facts   map[string]hostfacts.Facts
	hosts   []inventory.Host // the reachable hosts
	joining map[string]int   // each joining host's index among the joining hosts
	out     []Link
}

// add adds a link, unless it connects a host to itself or neither host is joining.
func (l *links) add(from, to inventory.Host, port uint16, what string, required bool) {
	if from.Name == to.Name || !l.joins(from) && !l.joins(to) {
		return
	}
	at := netip.AddrPortFrom(to.Address, port)
	l.out = append(l.out, Link{from.Name, to.Name, at, what, required, l.listenerAt(to, at)})
}

func (l *links) joins(h inventory.Host) bool {
	_, ok := l.joining[h.Name]
	return ok
}

// listenerAt returns what listens on a host's port. A closed port on a member, or on a host where drover's units already run, is Unknown
// and gets no temporary listener, because a component may be about to bind it. BIRD binds only once, at startup, and accepts no
// sessions if that fails.
func (l *links) listenerAt(h inventory.Host, at netip.AddrPort) Listener {
	for _, have := range l.facts[h.Name].Listeners {
		a := have.Address.Addr().Unmap()
		if have.Address.Port() == at.Port() && (a == at.Addr() || a.IsUnspecified()) && !isTemporary(have) {
			return Listening
		}
	}
	if l.joins(h) && !slices.ContainsFunc(l.facts[h.Name].Units, isActiveDroverUnit) {
		return NotListening
	}
	return Unknown
}

// isActiveDroverUnit reports whether a unit belongs to drover, is running or starting, and may bind one of the cluster's
// ports. containerd does not, and runs on a host that was staged.
func isActiveDroverUnit(u hostfacts.Unit) bool {
	return u.Ours && u.Name != manifests.ContainerdUnit && u.Active != "inactive" && u.Active != "failed"
}

// controlPlane adds the links to etcd and the API servers, and those from the masters to the kubelets.
func (l *links) controlPlane() {
	for _, to := range l.hosts {
		master := to.Role == inventory.RoleMaster
		for _, from := range l.hosts {
			if master && from.Role == inventory.RoleMaster {
				l.add(from, to, manifests.EtcdPeerPort, "etcd, for its peers", true)
				// Optional: only drover uses it, to reach etcd on a master whose SSH is down.
				l.add(from, to, manifests.EtcdClientPort, "etcd, for its clients", false)
			}
			if master && l.c.API.Endpoint == "" { // otherwise hosts use the external endpoint
				l.add(from, to, manifests.APIServerPort, "the API server", true)
			}
			if from.Role == inventory.RoleMaster {
				l.add(from, to, manifests.KubeletPort(to.Kubelet.Config), "the kubelet", true)
			}
		}
	}
}

// mesh adds the BGP links between hosts. In Calico, the host whose address sorts later as a string opens the connection.
func (l *links) mesh() {
	for i, a := range l.hosts {
		for _, b := range l.hosts[:i] {
			if !l.peers(a, b) {
				continue
			}
			from, to := a, b
			if from.Address.String() < to.Address.String() {
				from, to = to, from
			}
			l.add(from, to, bgp.Port, "Calico's BGP", true)
		}
	}
}

// peers reports whether to test the BGP link between two hosts. With route reflectors, only the links to a reflector
// exist. In a full mesh, see fullMesh; the first and the last joining host count as adjacent.
func (l *links) peers(a, b inventory.Host) bool {
	if l.c.Calico.Topology == inventory.TopologyRouteReflectors {
		return slices.Contains(l.c.Calico.RouteReflectors, a.Name) || slices.Contains(l.c.Calico.RouteReflectors, b.Name)
	}
	if len(l.joining) <= fullMesh || a.Role == inventory.RoleMaster || b.Role == inventory.RoleMaster {
		return true
	}
	i, joins := l.joining[a.Name]
	j, both := l.joining[b.Name]
	apart := max(i-j, j-i)
	return !joins || !both || apart == 1 || apart == len(l.joining)-1
}

// fanOut adds the links over which hosts share downloads. They are optional, because a host can use another source.
func (l *links) fanOut() {
	if !l.c.Artifacts.FanOut {
		return
	}
	hosts := slices.DeleteFunc(slices.Clone(l.hosts), func(h inventory.Host) bool { return !l.joins(h) })
	for i, from := range hosts {
		others := hosts
		if len(hosts) > fullMesh {
			others = []inventory.Host{hosts[(i+1)%len(hosts)], hosts[(i+len(hosts)-1)%len(hosts)]}
		}
		for _, to := range others {
			l.add(from, to, uint16(l.c.Artifacts.FanOutPort), "downloads shared between hosts", false)
		}
	}
}

// bigIPs adds the BGP links to the BIG-IPs. They are optional for a manually managed BIG-IP, which may be configured while apply
// waits.
func (l *links) bigIPs() {
	for _, b := range l.c.BigIPs {
		kind := Peer
		if b.Password.IsSet() {
			kind = Signed
		}
		for _, h := range l.hosts {
			if l.joins(h) && b.Near(h.Address) {
				l.out = append(l.out, Link{
					From: h.Name, To: b.Name, At: netip.AddrPortFrom(b.PeerAddress, bgp.Port), For: "BGP",
					Required: b.Manage == inventory.ManageSSH, Listener: kind,
				})
			}
		}
	}
}
