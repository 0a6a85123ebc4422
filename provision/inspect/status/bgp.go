package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/listing"
)

// This file reports the cluster's BGP sessions: between each host's BIRD (Calico's BGP daemon) and the F5 BIG-IP
// load balancers, and among the hosts.

// BGPStatus lists all BGP sessions of the cluster, from both ends where possible.
type BGPStatus struct {
	SchemaVersion int            `json:"schema_version"`
	Cluster       string         `json:"cluster"`
	BigIPs        []BigIPStatus  `json:"bigips"`
	Mesh          []MeshStatus   `json:"mesh"`   // sessions between hosts
	Others        []OtherSession `json:"others"` // with peers outside the inventory; not checked
}

// BigIPStatus is one BIG-IP with its sessions.
type BigIPStatus struct {
	Name     string           `json:"name"`
	Address  netip.Addr       `json:"address"`
	AS       uint32           `json:"as_number"`
	Manage   inventory.Manage `json:"manage"`        // whether drover configures it over SSH, or the operator by hand
	Verified bool             `json:"verified"`      // the BIG-IP was read
	Why      string           `json:"why,omitempty"` // why it was not read
	Sessions []BGPSession     `json:"sessions"`
	Findings []BGPFinding     `json:"findings"`
}

// BGPSession is a session between a host and a BIG-IP. An end that could not be read is nil. Why explains a
// nil AtHost.
type BGPSession struct {
	Host    string  `json:"host"`
	AtHost  *BGPEnd `json:"at_host,omitempty"`
	Why     string  `json:"why,omitempty"`
	AtBigIP *BGPEnd `json:"at_bigip,omitempty"`
}

// BGPEnd is a session as one end reports it.
type BGPEnd struct {
	State    string `json:"state"` // as in RFC 4271, or "none" if the session is not listed
	Since    string `json:"since,omitempty"`
	Prefixes int    `json:"prefixes"` // received and accepted
	Reason   string `json:"reason,omitempty"`
}

// BGPFinding is a difference between what a BIG-IP has and what it should have.
type BGPFinding struct {
	Kind string `json:"kind"`
	Host string `json:"host,omitempty"`
	Text string `json:"text"`
}

// MeshStatus counts one host's sessions with other hosts.
type MeshStatus struct {
	Host string   `json:"host"`
	Up   int      `json:"up"`             // established sessions
	Want int      `json:"want"`           // expected sessions
	Down []string `json:"down,omitempty"` // "kube-node-2: Active"
	Why  string   `json:"why,omitempty"`  // why the host could not be read

	// WaitsFor names the peers whose routes the host's BIRD awaits after its start. It announces nothing until then.
	WaitsFor []string `json:"waits_for,omitempty"`
}

// OtherSession is a session with a peer outside the inventory.
type OtherSession struct {
	Host string `json:"host"`
	Peer string `json:"peer"`
	BGPEnd
}

// Up reports whether the session is established at this end.
func (e *BGPEnd) Up() bool { return e != nil && e.State == string(bgp.Established) }

// Up reports whether the session is established at the host, and at the BIG-IP if that was read.
func (s BGPSession) Up() bool { return s.AtHost.Up() && (s.AtBigIP == nil || s.AtBigIP.Up()) }

// Problems returns one line for each problem, without its fix.
func (b BGPStatus) Problems() (lines []string) {
	for _, p := range b.problems() {
		lines = append(lines, p.text)
	}
	return lines
}

func (b BGPStatus) problems() (ps problems) {
	const seeCalico = "see that calico-node runs there: `kubectl -n kube-system get pods -o wide`"
	const bothEnds = "`drover bgp status` shows both ends"
	for _, m := range b.Mesh { // first, because it explains missing routes
		if len(m.WaitsFor) > 0 {
			ps.add(harmRoutes, "bring those sessions up, or wait: BIRD goes on four minutes after its start",
				"%s: it announces nothing yet: its BIRD has just started, and waits for %s", m.Host, listing.Short(m.WaitsFor, maxCauses))
		}
	}
	for _, f5 := range b.BigIPs {
		configure := "`drover apply` configures the BIG-IP"
		if f5.Manage != inventory.ManageSSH {
			configure = fmt.Sprintf("`drover bgp render %s` prints what to enter on the BIG-IP", f5.Name)
		} else if !f5.Verified {
			ps.adopt(harmRoutes, "check its power, network and the SSH login; `drover bgp status` tries again", f5.Name+": it could not be read: "+f5.Why)
		}
		var hosts []string
		for _, s := range f5.Sessions {
			hosts = append(hosts, s.Host)
			switch {
			case s.Why == hostUnreachable: // reported once, not for each BIG-IP
			case s.AtHost == nil:
				ps.add(harmRoutes, seeCalico, "%s: its session with %s is not known: %s", s.Host, f5.Name, s.Why)
			case !s.AtHost.Up():
				ps.add(harmRoutes, configure+"; open TCP 179 between them; "+bothEnds,
					"%s: its session with %s is %s", s.Host, f5.Name, strings.TrimSuffix(s.AtHost.State+", "+s.AtHost.Reason, ", "))
			}
		}
		for _, f := range f5.Findings {
			fix := "mend the hosts and their sessions first; " + bothEnds
			kind := bgp.Kind(f.Kind)
			atDevice := kind == bgp.NoSession || kind == bgp.WrongAS
			if atDevice {
				fix = configure
			}
			ps.adopt(harmRoutes, fix, strings.TrimPrefix(f.Host+": ", ": ")+f5.Name+": "+f.Text)
			if !atDevice && !diag.HasFix(f.Text) {
				ps.follows(cmp.Or(f.Host, strings.Join(hosts, " ")))
			}
		}
	}
	for _, m := range b.Mesh {
		if len(b.BigIPs) == 0 && m.Why != "" && m.Why != hostUnreachable { // otherwise it was said above
			ps.add(harmRoutes, seeCalico, "%s: its sessions with other hosts are not known: %s", m.Host, m.Why)
		}
		if len(m.Down) > 0 {
			ps.add(harmRoutes, "open TCP 179 between them; "+bothEnds, "%s: sessions with other hosts are down: %s", m.Host, strings.Join(m.Down, ", "))
		}
	}
	return ps
}

// BGP reads every session from both ends. An end that cannot be read is reported as unknown.
func (o *Observation) BGP(ctx context.Context) BGPStatus {
	out := BGPStatus{SchemaVersion: 1, Cluster: o.Cluster.Name, BigIPs: []BigIPStatus{}, Mesh: []MeshStatus{}, Others: []OtherSession{}}
	nodes := o.queryBIRDs(ctx)
	for _, b := range o.Cluster.BigIPs {
		out.BigIPs = append(out.BigIPs, o.bigIP(ctx, b, nodes))
	}
	for _, h := range o.Cluster.Hosts() {
		out.Mesh = append(out.Mesh, o.mesh(h, nodes))
		for _, session := range nodes[h.Name].sessions {
			if o.peerName(session.Peer) == "" {
				out.Others = append(out.Others, OtherSession{h.Name, session.Peer.String(), *end(session)})
			}
		}
	}
	return out
}

// hostUnreachable is the reason given for the sessions of a host that drover cannot reach over SSH.
const hostUnreachable = "the host is unreachable"

// birdAnswer holds the sessions reported by a host's BIRD, Calico's BGP daemon.
type birdAnswer struct {
	sessions []bgp.Session
	why      string // why the query failed
}

// queryBIRDs queries BIRD on all reachable hosts in parallel.
func (o *Observation) queryBIRDs(ctx context.Context) map[string]birdAnswer {
	out := map[string]birdAnswer{}
	var mu sync.Mutex
	var reached []string
	for _, h := range o.Cluster.Hosts() {
		if why := o.Unreachable[h.Name]; why != nil {
			out[h.Name] = birdAnswer{why: hostUnreachable}
			continue
		}
		reached = append(reached, h.Name)
	}
	o.Source.Fleet.Each(reached, func(_ int, name string) error {
		var b birdAnswer
		text, err := probe.BIRD(ctx, o.Source.Fleet.Reader(name))
		if err == nil {
			b.sessions, err = bgp.ParseBIRD(text)
		}
		if err != nil {
			b.why = strings.TrimPrefix(err.Error(), name+": ")
		}
		mu.Lock()
		defer mu.Unlock()
		out[name] = b
		return nil
	})
	return out
}

// bigIP returns the sessions and findings of one BIG-IP.
func (o *Observation) bigIP(ctx context.Context, b inventory.BigIP, nodes map[string]birdAnswer) BigIPStatus {
	out := BigIPStatus{
		Name: b.Name, Address: b.PeerAddress, AS: b.ASNumber, Manage: b.Manage,
		Sessions: []BGPSession{}, Findings: []BGPFinding{},
	}
	far, findings, err := o.bigIPSessions(ctx, b)
	switch {
	case b.Manage != inventory.ManageSSH:
		out.Why = "it is managed by hand"
		sessions := map[string][]bgp.Session{}
		for name, node := range nodes {
			sessions[name] = node.sessions
		}
		findings = bgp.CrowdedByHand(bgp.New(o.Cluster, b), sessions)
	case err != nil:
		out.Why = strings.TrimPrefix(err.Error(), b.Name+": ")
	default:
		out.Verified = true
	}
	for _, f := range findings {
		out.Findings = append(out.Findings, BGPFinding{string(f.Kind), f.Host, f.Text})
	}
	for _, h := range o.Cluster.Hosts() {
		if !b.Near(h.Address) {
			continue
		}
		session := BGPSession{Host: h.Name, Why: nodes[h.Name].why}
		if session.Why == "" {
			session.AtHost = find(nodes[h.Name].sessions, b.PeerAddress)
		}
		if out.Verified {
			session.AtBigIP = find(far, h.Address)
		}
		out.Sessions = append(out.Sessions, session)
	}
	return out
}

// bigIPSessions parses the neighbors and routes that were read from a BIG-IP, and compares them with the expected
// ones. It returns the sessions and the differences.
func (o *Observation) bigIPSessions(ctx context.Context, b inventory.BigIP) ([]bgp.Session, []bgp.Finding, error) {
	snap, seen := o.State.Probes[b.Name]
	if !seen {
		return nil, nil, o.Unreachable[b.Name]
	}
	sessions, err := bgp.ParseNeighbors(snap.Texts[probe.Neighbors])
	if err != nil {
		return nil, nil, err
	}
	routes, err := bgp.ParseRoutes(snap.Texts[probe.Routes])
	if err != nil {
		return nil, nil, err
	}
	// The expected neighbors include cluster members that the inventory omits (Kept). Each should announce its
	// Calico address blocks.
	peering := o.Kept.Peering(o.Cluster, b)
	blocks, err := o.State.Access.Blocks(ctx)
	for i, n := range peering.Neighbors {
		peering.Neighbors[i].Blocks = blocks.Announced(n.Name)
		joined := o.State.API.NodesErr != nil || o.State.Node(n.Name).Exists()
		peering.Neighbors[i].Services = n.Services && joined && !o.isHeld(ctx, n.Name)
	}
	findings := bgp.Verify(peering, sessions, routes)
	if err != nil { // routes cannot be checked without the address blocks
		findings = slices.DeleteFunc(findings, func(f bgp.Finding) bool { return f.Prefix.IsValid() || f.Kind == bgp.NoBlock })
		if !errors.Is(err, cluster.ErrNoCluster) {
			findings = append(findings, bgp.Finding{Kind: "blocks-unknown", Text: "its routes are not checked: the hosts' address blocks are unknown: " + err.Error()})
		}
	}
	return sessions, findings, nil
}

// mesh counts a host's sessions with other hosts. A full mesh expects one with each. With route reflectors, only
// those that BIRD lists count.
func (o *Observation) mesh(h inventory.Host, nodes map[string]birdAnswer) MeshStatus {
	out := MeshStatus{Host: h.Name, Why: nodes[h.Name].why, WaitsFor: o.awaited(nodes[h.Name].sessions)}
	if out.Why != "" {
		return out
	}
	for _, other := range o.Cluster.Hosts() {
		if other.Name == h.Name {
			continue
		}
		e := find(nodes[h.Name].sessions, other.Address)
		if e.State == noSession && o.Cluster.Calico.Topology != inventory.TopologyMesh {
			continue
		}
		out.Want++
		if e.Up() {
			out.Up++
		} else {
			out.Down = append(out.Down, other.Name+": "+e.State)
		}
	}
	return out
}

// awaited names the peers that keep a host from announcing its routes on its established sessions.
func (o *Observation) awaited(sessions []bgp.Session) (names []string) {
	if !slices.ContainsFunc(sessions, func(s bgp.Session) bool { return s.Waits }) {
		return nil
	}
	for _, s := range sessions {
		if s.Awaited {
			names = append(names, cmp.Or(o.peerName(s.Peer), s.Peer.String()))
		}
	}
	return names
}

// peerName returns the name of the inventory's host or BIG-IP at an address, or "".
func (o *Observation) peerName(peer netip.Addr) string {
	if h, ok := o.Cluster.HostAt(peer); ok {
		return h.Name
	}
	for _, b := range o.Cluster.BigIPs {
		if b.PeerAddress == peer {
			return b.Name
		}
	}
	return ""
}

// noSession is the state of a session that an end does not list.
const noSession = "none"

// find returns the state of the session with peer, or the state noSession if sessions has none.
func find(sessions []bgp.Session, peer netip.Addr) *BGPEnd {
	for _, s := range sessions {
		if s.Peer == peer {
			return end(s)
		}
	}
	return &BGPEnd{State: noSession}
}

// end converts a parsed session to its form in the status.
func end(s bgp.Session) *BGPEnd {
	e := &BGPEnd{State: string(s.State), Since: s.Uptime, Prefixes: s.Prefixes, Reason: s.Reason}
	if s.State == bgp.Connect { // BIRD's reason is from an earlier attempt
		e.Reason = fmt.Sprintf("no answer yet on TCP %d", bgp.Port)
	}
	return e
}
