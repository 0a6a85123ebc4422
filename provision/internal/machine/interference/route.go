package interference

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
)

// Route is a line of `ip -4 route`. `drover facts -o json` prints it.
type Route struct {
	Kind      string       `json:"kind,omitempty"` // such as "blackhole" or "local"; empty for a route that leads somewhere
	To        netip.Prefix `json:"to"`             // 0.0.0.0/0 is the default
	Via       string       `json:"via,omitempty"`
	Interface string       `json:"interface,omitempty"`
	Proto     string       `json:"proto,omitempty"`
	Metric    string       `json:"metric,omitempty"`
	Table     string       `json:"-"` // empty for the main table
}

// ParseRoute reads the words of a line such as these. Of several next hops it keeps the first.
//
//	10.100.2.0/26 via 10.90.0.12 dev eth0 proto bird
//	blackhole 10.100.1.0/26 proto bird
func ParseRoute(w []string) (r Route, ok bool) {
	after := func(key string) string {
		if i := slices.Index(w, key); i >= 0 && i+1 < len(w) {
			return w[i+1]
		}
		return ""
	}
	r = Route{Via: after("via"), Interface: after("dev"), Proto: after("proto"), Metric: after("metric"), Table: after("table")}
	if r.Via == "inet6" {
		r.Via = after("inet6")
	}
	for _, word := range w[:min(2, len(w))] {
		if r.To, ok = prefix(strings.Replace(word, "default", "0.0.0.0/0", 1)); ok {
			break
		}
		r.Kind = strings.TrimPrefix(word, "unicast")
	}
	return r, ok
}

// IsCalicos reports whether Calico made the route: BIRD for an address block, or Felix (protocol 80) or the CNI plugin
// for a pod. If a pod's link vanishes while ip prints, ip calls it by its number, as in "if12".
func (r Route) IsCalicos() bool {
	number, unnamed := strings.CutPrefix(r.Interface, "if")
	_, err := strconv.Atoi(number)
	vanished := unnamed && err == nil && r.To.IsSingleIP() && r.Kind == "" && r.Via == ""
	return r.Proto == "bird" || r.Proto == "80" || strings.HasPrefix(r.Interface, "cali") || r.Interface == "vxlan.calico" || vanished
}

// Fault judges a route that overlaps the pod network, and returns the zero value for a harmless one. Only a route that
// wins over Calico's route to a block harms: a longer one, or an equal one without a metric, in a table that every
// packet consults.
func (r Route) Fault(c *inventory.Cluster) Fault {
	dest := strings.TrimSuffix(r.To.String(), "/32")
	switch {
	case r.IsCalicos():
	case r.Kind == "local" && r.Table == "local" && r.To.IsSingleIP():
		return Fault{overlapCheck, fmt.Sprintf("the link %s has the address %s of the pod network, so a pod with it cannot be reached", r.Interface, dest),
			fmt.Sprintf("run `ip address flush dev %s to %s`", host.Quote(r.Interface), dest)}
	case r.Table != "" || r.To.Bits() < c.Calico.BlockSize || r.To.Bits() == c.Calico.BlockSize && r.Metric != "":
	default:
		route := strings.TrimSpace(r.Kind + " " + dest)
		for _, part := range [][2]string{{"via", r.Via}, {"dev", r.Interface}, {"metric", r.Metric}} {
			if part[1] != "" { // without them, ip may delete Calico's route instead
				route += " " + part[0] + " " + host.Quote(part[1])
			}
		}
		return Fault{overlapCheck, fmt.Sprintf("the route %s is not Calico's, so pods at these addresses cannot be reached", route), "run `ip route del " + route + "`"}
	}
	return Fault{}
}
