package hostfacts

import (
	"cmp"
	_ "embed"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/droverctl/drover/provision/host"
)

//go:embed firewall.sh
var firewallScript host.Code

// Firewall has the settings of firewalld or ufw for incoming connections. ufw counts as one zone.
type Firewall struct {
	Default string              // the zone of all that is not bound; "" if there is none that filters
	Bound   [][]string          // each is a zone, followed by its links or source networks
	Open    map[string][]string // by zone, the TCP ports that are open to all: "22", "2379-2380" or "any"
	Flushes bool                // a reload deletes the iptables rules of others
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
	case len(w) == 3 && w[0] == "open":
		if f.Open == nil {
			f.Open = map[string][]string{}
		}
		f.Open[w[1]] = append(f.Open[w[1]], strings.Split(strings.ReplaceAll(w[2], ":", "-"), ",")...)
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

// Closes reports whether a zone has no rule that opens a TCP port to all.
func (f Firewall) Closes(zone string, port uint16) bool {
	return zone != "" && !slices.ContainsFunc(f.Open[zone], func(ports string) bool {
		first, last, _ := strings.Cut(ports, "-")
		from, _ := strconv.Atoi(first)
		to, _ := strconv.Atoi(cmp.Or(last, first))
		return ports == "any" || from <= int(port) && int(port) <= to
	})
}
