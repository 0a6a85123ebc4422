package traffic

import (
	"net/netip"
	"syscall"
	"time"
)

// Config is what a BIG-IP is to carry.
type Config struct {
	Virtuals []Virtual
	Pools    []Pool
}

// Virtual is a virtual server.
type Virtual struct {
	Name        string
	Destination netip.AddrPort
	Protocol    string        // "tcp" or "udp"
	Source      netip.Prefix  // the clients that it serves; of several virtual servers, the longest prefix wins
	Pool        string        // a pool's name, or ""
	Disabled    bool          // it takes no new connections
	KeepSource  bool          // members see the client's address, not the BIG-IP's
	HTTP        bool          // it counts the requests of new connections
	Persistence time.Duration // how long a client's address stays with its member after its last use; 0 is off
	IdleTimeout time.Duration // a connection that is silent for so long is reset; 0 is never
}

// Pool is a set of members, which get new connections in turn.
type Pool struct {
	Name          string
	Members       []Member
	ResetWhenDown bool // connections to a member end when a monitor marks it down
	ReselectTries int  // how many other members are tried when a TCP connection cannot be made
}

// Member is a server in a pool.
type Member struct {
	Name    string
	Address netip.AddrPort
	State   State
}

// State says which connections a member gets.
type State string

// The states of a member. Its open connections go on in all of them, except as Pool.ResetWhenDown says.
const (
	Up       State = "up"       // new connections
	Draining State = "draining" // only new connections of clients that persist on it
	Offline  State = "offline"  // none: it is forced offline, or not yet probed
	Down     State = "down"     // none: a monitor has marked it down
)

// Watch is a member that is probed.
type Watch struct {
	Pool, Member string
	Address      netip.AddrPort
	Monitors     []Monitor // at least one
	MayFail      int       // the member is up if no more monitors fail
}

// Monitor says how members are probed.
type Monitor struct {
	Kind     string        // "tcp", "http", "https", "udp" or "icmp"
	Port     uint16        // 0 is the member's
	Send     string        // sent as it is
	Receive  string        // a regular expression that the answer has to match, or ""
	Interval time.Duration // between probes; above 0
	Timeout  time.Duration // a member is down after so long without a success
}

// Counters describe the connections of a virtual server or member. A UDP connection is the datagrams of one address
// and port of a client.
type Counters struct {
	Current, Max, Total int64
	BytesIn, BytesOut   int64 // from and to clients
	Requests            int64 // of HTTP/1, if the virtual server counts them
}

// Network is where sockets are made. The zero value is the network namespace of this process.
type Network struct {
	// Control is called as that of a net.Dialer, before any socket option is set. It may be nil.
	Control func(network, address string, c syscall.RawConn) error
}
