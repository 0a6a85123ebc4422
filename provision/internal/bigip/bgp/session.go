package bgp

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/droverctl/drover/provision/listing"
)

// Session is a BGP session as reported by one of its ends. Fields that this end does not report are
// zero.
type Session struct {
	Peer      netip.Addr
	AS        uint32 // AS number of the peer
	State     State
	Uptime    string // as printed: a duration or a point in time
	Prefixes  int    // received and accepted
	Announced int    // number of prefixes sent; only reported by BIRD, Calico's BGP daemon
	Name      string // on a node, the name of BIRD's protocol; on a BIG-IP, the peer-group
	Reason    string // why it is not established, if reported
	// After its start, BIRD announces nothing until all peers have sent their routes, or four minutes are over. Waits
	// marks the established sessions in that time, and Awaited those whose routes are missing.
	Waits, Awaited bool
}

// State is a state of a BGP session, named as in RFC 4271.
type State string

// Established is the only state in which routes are exchanged.
const Established State = "Established"

// Connect is the state in which a BGP speaker waits for its TCP connection to complete.
const Connect State = "Connect"

// Port is where BGP speakers listen.
const Port = 179

// Up reports whether the session is established.
func (s Session) Up() bool { return s.State == Established }

// Route is a prefix with its next hops.
type Route struct {
	Prefix   netip.Prefix
	NextHops []netip.Addr
	Far      bool // the BIG-IP reaches a next hop through a gateway
}

// imishError returns the error that imish, the BIG-IP's routing shell, printed instead of a table, if any.
func imishError(text string) error {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "%") {
			return fmt.Errorf("the BIG-IP answers: %s", line)
		}
	}
	return nil
}

// firstLine returns the first line of an unexpected output.
func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return listing.Cut(line, 100)
}
