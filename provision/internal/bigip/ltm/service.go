package ltm

import (
	"net/netip"
	"time"
)

// Key names a Service. Both parts are DNS labels.
type Key struct{ Namespace, Name string }

func (k Key) String() string { return k.Namespace + "/" + k.Name }

// Service is what the device is to do for one Service.
type Service struct {
	Namespace, Name string
	Address         netip.Addr
	Ports           []Port
	SourceRanges    []netip.Prefix // the clients that get through; empty: all. Those of the other IP family admit no client.
	Affinity        time.Duration  // how long a client address stays with its member, in whole seconds; 0: not at all
	KeepSource      []netip.Prefix // the clients whose addresses members see. Their answers must be routed through the device.
	Near            []netip.Prefix // exceptions to KeepSource: clients that members answer directly
	IdleTimeout     time.Duration  // of a silent connection, in whole seconds; 0: the device's (TCP 300 s, UDP 60 s)
}

// Protocol is a transport protocol, spelled as in Kubernetes.
type Protocol string

// The protocols that can be balanced.
const (
	TCP Protocol = "TCP"
	UDP Protocol = "UDP"
)

// Port is one port of a Service: a pool, and a virtual server for each source range.
type Port struct {
	Protocol Protocol
	Port     uint16
	HTTP     bool // clients speak plain HTTP/1 over TCP: an HTTP profile counts their requests
	Monitor  Monitor
	Members  []Member
	Unfit    []netip.AddrPort // those that are known not to serve: they get no new connection, even if no other member is up
}

// MonitorKind is how members are probed.
type MonitorKind string

// The kinds of monitors. The zero value means MonitorTCP for a TCP port, and MonitorICMP for a UDP port.
const (
	MonitorTCP  MonitorKind = "tcp"  // a connection is accepted
	MonitorHTTP MonitorKind = "http" // GET is answered with 2xx or 3xx
	MonitorICMP MonitorKind = "icmp" // a ping is answered
	MonitorNone MonitorKind = "none" // every member counts as up
)

// Monitor says how the device finds out whether a member is up.
type Monitor struct {
	Kind     MonitorKind
	Port     uint16        // for TCP and HTTP; 0: the member's own
	Path     string        // for HTTP; empty: /
	Interval time.Duration // in whole seconds; 0: 1 s. A member is down after three intervals and a second.
}

// Member is a pod or a node that serves a port.
//
// List a pod that terminates, or a node that is drained, as Draining for as long as it exists: it
// gets no new connections and keeps those that it has. A member that is no longer listed is drained
// too, and deleted when it has no TCP connections or Options.DrainTimeout is over. Both are put off
// while the members that take its place are not up yet: see Options.Hold.
type Member struct {
	Addr     netip.AddrPort
	Draining bool
}

// State is what the device has for one Service.
type State struct {
	Namespace, Name string
	Address         netip.Addr  // of its virtual servers; not valid if it has none
	Ports           []PortState // by protocol and port
	// Sources are the sources of its virtual servers, and KeepSource those of them without SNAT.
	Sources, KeepSource []netip.Prefix
}

// Virtuals returns how many virtual servers there are.
func (s State) Virtuals() (n int) {
	for _, p := range s.Ports {
		n += len(p.Virtuals)
	}
	return n
}

// PortState is what the device has for one port.
type PortState struct {
	Protocol Protocol
	Port     uint16
	Pool     string   // full path; empty if there is none
	Monitor  Monitor  // the kind and the port of the pool's; MonitorNone also if there is no pool
	Virtuals []string // full paths
	Members  []MemberState
}

// MemberState is a member of a pool, as the device last reported it.
type MemberState struct {
	Addr        netip.AddrPort
	Up          bool // its monitor has found it up, or it has no monitor. It gets new connections if Up and not Draining.
	Down        bool // its monitor has found it down. Neither Up nor Down: not probed yet, or forced offline.
	Draining    bool // disabled on the device
	Foreign     bool // added by others, and left as it is
	Connections int  // open ones; -1: not known. Sync counts them only in pools with a member that is to go.
}

// Serves reports whether the member is the cluster's, and gets new connections.
func (m MemberState) Serves() bool { return m.Up && !m.Draining && !m.Foreign }

// Result is how a Service stands after Sync.
type Result struct {
	State
	Exists   bool          // every virtual server of the Service is on the device, at its address and with its pool
	Again    time.Duration // when to call Sync again though the Service stays the same; 0: after the next Load
	Changes  []Change      // what this call has written
	Warnings []string      // in plain words: members that are held, members of others
}

// Change is one write.
type Change struct {
	Text   string // in plain words, such as "create pool /P/name"
	Member bool   // it concerns one member or node, which is routine
	Repair bool   // it restores what was changed or lost on the device while the Service stayed the same
}

// Traffic is the sum over the virtual servers of a Service. Totals begin at 0 with the first call of Stats that
// finds the Service, and never fall: not when the device restarts or fails over, nor when a virtual server is deleted.
type Traffic struct {
	Open              uint64 // connections now
	Connections       uint64 // total
	Requests          uint64 // total
	BytesIn, BytesOut uint64 // totals, from and to clients
	HTTP              bool   // a virtual server has an HTTP profile; otherwise Requests says nothing
}

// Options tune a Balancer. The zero value is for production.
type Options struct {
	// DrainTimeout is how long a member that is no longer listed may keep connections. Zero: 30 s.
	DrainTimeout time.Duration
	// Hold is how long a member that is listed as Draining serves on while no other is up. Zero: 20 s. One that is no
	// longer listed serves on only until a new one has been probed, for a tenth of that at most.
	Hold time.Duration
	// Turn is for how long one call of Sync or Remove goes on writing, before it returns ErrUnfinished. Zero: to its end.
	Turn time.Duration
	// Now is the clock. Nil: time.Now.
	Now func() time.Time
}
