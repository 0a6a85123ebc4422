package bgp

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Kind is the kind of a finding.
type Kind string

// The kinds of findings.
const (
	NoSession    Kind = "no-session"    // the host is not a neighbor on the BIG-IP
	SessionDown  Kind = "session-down"  // the session is not established
	WrongAS      Kind = "wrong-as"      // the neighbor has another AS number
	NoBlock      Kind = "no-block"      // the host has no pod address block yet, so its routes cannot be checked
	NoRoute      Kind = "no-route"      // the route to a block or to the service network is missing
	WrongNextHop Kind = "wrong-nexthop" // the route leads to another host, or to several
	FewPaths     Kind = "few-paths"     // the service network has fewer next hops than possible
	Stray        Kind = "stray"         // a route within the cluster's networks that belongs to no host
	ManyPrefixes Kind = "many-prefixes" // more prefixes than expected; a warning only
	PrefixLimit  Kind = "prefix-limit"  // the BIG-IP ended sessions at its maximum-prefix
)

// Finding is a difference between the expected and the actual sessions and routes.
type Finding struct {
	Kind   Kind
	Host   string       // the affected host, if any
	Prefix netip.Prefix // the affected route, if any
	Text   string
}

// Verify compares a BIG-IP's BGP sessions and routes with the wanted peering. Without findings, all sessions are
// established, each block of pod addresses is routed to its own host only, services are routed to hosts that may
// announce them, and no host announces too many prefixes.
func Verify(want Peering, sessions []Session, routes []Route) []Finding {
	v := verifier{want: want, host: map[netip.Addr]Neighbor{}, route: map[netip.Prefix]Route{}}
	for _, n := range want.Neighbors {
		v.host[n.Address] = n
	}
	for _, r := range routes {
		have := v.route[r.Prefix]
		v.route[r.Prefix] = Route{r.Prefix, append(have.NextHops, r.NextHops...), have.Far || r.Far}
	}
	v.sessions(sessions)
	v.blocks()
	v.services()
	v.orphanedRoutes()
	return slices.Concat(cutOff(want, sessions), v.found, Crowded(want, sessions)) // the cause before its effects
}

// verifier collects the findings of Verify.
type verifier struct {
	want  Peering
	host  map[netip.Addr]Neighbor
	route map[netip.Prefix]Route
	found []Finding
}

func (v *verifier) add(k Kind, host string, p netip.Prefix, format string, args ...any) {
	v.found = append(v.found, Finding{k, host, p, fmt.Sprintf(format, args...)})
}

// sessions checks that each required host has an established session with the cluster's AS number. A host is
// required if it is in the inventory and reachable.
func (v *verifier) sessions(list []Session) {
	for _, n := range v.want.required() {
		i := slices.IndexFunc(list, func(s Session) bool { return s.Peer == n.Address })
		if i < 0 {
			v.add(NoSession, n.Name, netip.Prefix{}, "%s is not among the neighbors", n.Address)
			continue
		}
		s := list[i]
		if s.AS != 0 && s.AS != v.want.ClusterAS {
			v.add(WrongAS, n.Name, netip.Prefix{}, "%s is expected in AS %d, the cluster's is %d", n.Address, s.AS, v.want.ClusterAS)
		}
		if !s.Up() {
			why := string(s.State)
			if s.Reason != "" {
				why += ", " + s.Reason
			}
			v.add(SessionDown, n.Name, netip.Prefix{}, "the session with %s is down: %s", n.Address, why)
		}
	}
}

// blocks checks that each required host's blocks of pod addresses are routed to that host alone.
func (v *verifier) blocks() {
	for _, n := range v.want.required() {
		// Only workers (n.Services) must have a block: masters rarely run pods that need one.
		if len(n.Blocks) == 0 && n.Services {
			v.add(NoBlock, n.Name, netip.Prefix{}, "it has no block of %s yet", v.want.PodCIDR)
		}
		for _, b := range n.Blocks {
			r, ok := v.route[b]
			switch {
			case !ok || len(r.NextHops) == 0:
				v.add(NoRoute, n.Name, b, "there is no route to %s", b)
			case len(r.NextHops) != 1 || r.NextHops[0] != n.Address:
				v.add(WrongNextHop, n.Name, b, "%s goes by way of %s, want %s alone", b, v.names(r.NextHops), n.Address)
			}
		}
	}
}

// services checks that the service network is routed via all workers, up to the BIG-IP's limit of maxPaths.
// BGP uses only paths of equal cost, so workers behind a gateway are not expected beside those on the BIG-IP's network.
func (v *verifier) services() {
	cidr := v.want.ServiceCIDR
	near, far := 0, 0
	for _, n := range v.want.required() {
		switch {
		case !n.Services:
		case slices.ContainsFunc(n.Blocks, func(b netip.Prefix) bool { return v.route[b].Far }):
			far++
		default:
			near++
		}
	}
	able := cmp.Or(near, far)
	r := v.route[cidr]
	hops := v.announcers(r)
	switch {
	case able == 0: // masters do not announce the service network, and no other host is required
	case len(r.NextHops) == 0:
		v.add(NoRoute, "", cidr, "there is no route to the services %s", cidr)
	case len(hops) < min(able, maxPaths):
		outlook := ": redundancy is gone"
		if slices.ContainsFunc(v.found, func(f Finding) bool { return f.Kind == NoRoute || f.Kind == WrongNextHop }) {
			outlook = "" // clients notice already
		}
		v.add(FewPaths, "", cidr, "%s goes by way of %d hosts, want %d%s", cidr, len(hops), min(able, maxPaths), outlook)
	}
}

// announcers returns the next hops that may announce services, without duplicates, and reports the
// others.
func (v *verifier) announcers(r Route) []netip.Addr {
	var good []netip.Addr
	for _, hop := range unique(r.NextHops) {
		switch n, ok := v.host[hop]; {
		case ok && n.Services:
			good = append(good, hop)
		case ok:
			v.add(WrongNextHop, n.Name, r.Prefix, "%s goes by way of %s, which must not announce services", r.Prefix, n.Name)
		default:
			v.add(WrongNextHop, "", r.Prefix, "%s goes by way of %s, which is not of this cluster", r.Prefix, hop)
		}
	}
	return good
}

// orphanedRoutes reports routes within the cluster's networks that belong to no host: of removed hosts, or
// of single pods. Single service addresses are expected with externalTrafficPolicy: Local. A route that is wider than
// a block takes no traffic from any: Calico announces one where a host has a black hole for unused pod addresses.
func (v *verifier) orphanedRoutes() {
	known := map[netip.Prefix]bool{v.want.ServiceCIDR: true}
	for _, n := range v.want.Neighbors {
		for _, b := range n.Blocks {
			known[b] = true
		}
	}
	for _, r := range v.sortedRoutes() {
		switch {
		case known[r.Prefix]:
		case within(r.Prefix, v.want.ServiceCIDR):
			v.announcers(r)
		case within(r.Prefix, v.want.PodCIDR) && r.Prefix.Bits() >= v.want.BlockSize:
			v.add(Stray, "", r.Prefix, "%s goes by way of %s, but no host has this block", r.Prefix, v.names(r.NextHops))
		}
	}
}

func (v *verifier) sortedRoutes() []Route {
	var out []Route
	for _, r := range v.route {
		out = append(out, r)
	}
	slices.SortFunc(out, func(a, b Route) int {
		return cmp.Or(a.Prefix.Addr().Compare(b.Prefix.Addr()), cmp.Compare(a.Prefix.Bits(), b.Prefix.Bits()))
	})
	return out
}

func (v *verifier) names(hops []netip.Addr) string {
	var out []string
	for _, h := range hops {
		out = append(out, h.String())
	}
	return cmp.Or(strings.Join(out, " and "), "no host")
}

// within reports whether p is equal to outer or lies inside it.
func within(p, outer netip.Prefix) bool {
	return outer.IsValid() && outer.Overlaps(p) && p.Bits() >= outer.Bits()
}

func unique(hops []netip.Addr) []netip.Addr {
	out := slices.SortedFunc(slices.Values(hops), netip.Addr.Compare)
	return slices.Compact(out)
}
