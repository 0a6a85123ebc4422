package hostfacts

import (
	"cmp"
	_ "embed"
	"net/netip"
	"strconv"
	"strings"

	"github.com/droverctl/drover/provision/host"
)

//go:embed firewall.sh
var firewallScript host.Code

// Firewall has the settings of firewalld or ufw for incoming connections. ufw counts as one zone.
type Firewall struct {
	Default string     // the zone of all that is not bound; "" if there is none that filters
	Bound   [][]string // each is a zone, followed by its links or source networks
	Open    []Opening
	Flushes bool // a reload deletes the iptables rules of others
}

// Opening is a rule that opens TCP ports.
type Opening struct {
	Zone  string
	Ports string       // "22", "2379-2380" or "any"
	From  netip.Prefix // 0.0.0.0/0 for all
}

// add records a line of firewall.sh.
func (f *Firewall) add(line string) {
	switch w := strings.Fields(line); {
	case len(w) == 1:
		f.Flushes = f.Flushes || w[0] == "flushes"
	case len(w) == 2 && w[0] == "default":
		f.Default = w[1]
	case len(w) > 2 && w[0] == "bound":
		f.Bound = append(f.Bound, w[1:])
	case len(w) == 4 && w[0] == "open":
		from, err := netip.ParsePrefix(w[3])
		if err != nil { // one address; the name of a set contains none
			from, _ = netip.ParsePrefix(w[3] + "/32")
		}
		for ports := range strings.SplitSeq(strings.ReplaceAll(w[2], ":", "-"), ",") {
			f.Open = append(f.Open, Opening{w[1], ports, from})
		}
	}
}

// Zone returns the zone that judges a connection from an address over a link. A source wins over a link.
func (f Firewall) Zone(from netip.Addr, link string) string {
	zone := f.Default
	for _, bound := range f.Bound {
		for _, to := range bound[1:] {
			if network, _ := netip.ParsePrefix(to); network.Contains(from) || to == from.String() {
				return bound[0]
			} else if to == link {
				zone = bound[0]
			}
		}
	}
	return zone
}

// Closes reports whether a zone has no rule that opens a TCP port to an address. limited means that a rule for that very
// port opens it to others.
func (f Firewall) Closes(zone string, port uint16, from netip.Addr) (closes, limited bool) {
	for _, o := range f.Open {
		first, last, _ := strings.Cut(o.Ports, "-")
		low, _ := strconv.Atoi(first)
		high, _ := strconv.Atoi(cmp.Or(last, first))
		named := low <= int(port) && int(port) <= high
		if o.Zone == zone && (named || o.Ports == "any") && o.From.Contains(from) {
			return false, false
		}
		limited = limited || o.Zone == zone && named
	}
	return zone != "", limited
}
