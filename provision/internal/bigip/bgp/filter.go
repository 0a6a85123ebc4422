package bgp

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/droverctl/drover/provision/listing"
)

// This file manages the prefix list that makes a BIG-IP accept only the cluster's own routes from the hosts.
// ZebOS, the BIG-IP's routing software, rejects all routes if a peer-group refers to a missing list, so the
// list is created before the reference and deleted after it. The list is installed only if it would reject no
// existing route, so that no session has to be reset.

// span matches prefixes within a network whose length is in a range.
type span struct {
	within   netip.Prefix
	min, max int
}

// entry is a line of a prefix list.
type entry struct {
	span
	permit bool
	seq    int
	text   string // the line as ZebOS shows it, without the name of the list
}

// listName returns the name of the cluster's prefix list. It starts with "drover-", because an administrator may
// already have named a list after the peer-group.
func (p Peering) listName() string { return "drover-" + p.Group() }

// reference returns the line that applies the list to all hosts of the cluster.
func (p Peering) reference() string {
	return fmt.Sprintf("neighbor %s prefix-list %s in", p.Group(), p.listName())
}

// accepted returns the cluster's own prefixes: address blocks of pods, and service addresses, which
// are announced individually with externalTrafficPolicy: Local.
func (p Peering) accepted() []span {
	return []span{
		{p.PodCIDR.Masked(), p.PodCIDR.Bits(), p.BlockSize},
		{p.ServiceCIDR.Masked(), p.ServiceCIDR.Bits(), 32},
	}
}

func (s span) String() string {
	if s.max > s.within.Bits() {
		return fmt.Sprintf("%s le %d", s.within, s.max)
	}
	return s.within.String()
}

// readEntry parses "seq 5 permit 10.100.0.0/16 le 26". Unknown forms result in an entry without a
// span.
func readEntry(words []string) entry {
	e := entry{text: strings.Join(words, " ")}
	if len(words) > 2 && words[0] == "seq" {
		e.seq, _ = strconv.Atoi(words[1])
		words = words[2:]
	}
	if len(words) < 2 {
		return e
	}
	e.permit = words[0] == "permit"
	within, err := netip.ParsePrefix(words[1])
	if err != nil { // "any"
		return e
	}
	bounds := map[string]int{}
	for bound := range slices.Chunk(words[2:], 2) {
		if bounds[bound[0]], err = strconv.Atoi(bound[len(bound)-1]); err != nil {
			return e
		}
	}
	e.span = span{within.Masked(), within.Bits(), within.Bits()}
	if n, ok := bounds["eq"]; ok {
		e.min, e.max = n, n
	}
	if n, ok := bounds["ge"]; ok {
		e.min, e.max = n, 32
	}
	if n, ok := bounds["le"]; ok {
		e.max = n
	}
	return e
}

// WithLiveState returns the peering with the routes and sessions that the BIG-IP reports in "show ip
// route bgp" and "show ip bgp neighbors". They show which announced prefixes are in use.
func (p Peering) WithLiveState(routes, neighbors string) (Peering, error) {
	var err error
	p.live.sessions, _ = ParseNeighbors(neighbors) // if it cannot be parsed, no session counts as up
	p.live.routes, err = ParseRoutes(routes)
	return p, err
}

// foreignRoutes returns the networks outside of the cluster that a BIG-IP reaches through its hosts, for
// example because of another BGPPeer.
func (r running) foreignRoutes(p Peering) []netip.Prefix {
	var found []netip.Prefix
	for _, route := range p.live.routes {
		if !within(route.Prefix, p.PodCIDR) && !within(route.Prefix, p.ServiceCIDR) &&
			slices.ContainsFunc(route.NextHops, func(hop netip.Addr) bool { return p.knows(hop.String()) || r.groupOf[hop.String()] == p.Group() }) {
			found = append(found, route.Prefix)
		}
	}
	return found
}

// allSessionsUp reports whether all members of the cluster's peer-group have an established session. The routes of
// a member without one are unknown.
func (r running) allSessionsUp(p Peering) bool {
	for address, group := range r.groupOf {
		if group == p.Group() && !slices.ContainsFunc(p.live.sessions, func(s Session) bool { return s.Up() && s.Peer.String() == address }) {
			return false
		}
	}
	return true
}

// filter holds the commands that bring the cluster's prefix list up to date.
type filter struct {
	list      []string // commands that add and remove entries
	reference []string // the command that applies the list to the peer-group, if that is missing
	without   string   // why there is no filter, and how to change that
}

// filterOf compares the BIG-IP's running configuration with the wanted peering, and returns the commands for the
// prefix list. It returns none if applying the list could reject a route that is in use.
func filterOf(have running, want Peering) filter {
	name := want.listName()
	refers := have.refers(name, want.reference()) // the peer-group already uses the list
	if !refers && have.hasOtherFilter(want.Group()) {
		return filter{} // keep the filter that an administrator has configured
	}
	// whole: all of the hosts' routes are visible. beside: routes via the hosts to networks outside the cluster.
	whole, beside := have.allSessionsUp(want), have.foreignRoutes(want)
	if !refers && !whole {
		return filter{} // wait for a run in which all routes are visible
	}
	var lacking []span
	for _, s := range want.accepted() {
		if !slices.ContainsFunc(have.lists[name], func(e entry) bool { return e.permit && e.span == s }) {
			lacking = append(lacking, s)
		}
	}
	others := have.foreignEntries(want)
	switch {
	case refers:
	case len(others) > 0:
		return filter{without: fmt.Sprintf("BIG-IP %s has a prefix list %s that was not made by drover, as it contains %q. drover does not change it, so the BIG-IP accepts all routes from the hosts. "+
			"Rename the list there, then apply again", want.BigIP, name, others[0].text)}
	case len(beside) > 0:
		return filter{without: want.unfiltered(beside)}
	}
	var f filter
	seq := 0
	for _, s := range lacking {
		for seq += 5; slices.ContainsFunc(have.lists[name], func(e entry) bool { return e.seq == seq }); {
			seq += 5
		}
		f.list = append(f.list, fmt.Sprintf("ip prefix-list %s seq %d permit %s", name, seq, s))
	}
	// Remove entries that drover did not make, unless the list has other users. A permit entry is removed only if
	// no route can depend on it.
	for _, e := range others {
		if !have.listUsedByOthers(want) && (!e.permit || whole && len(beside) == 0) {
			f.list = append(f.list, fmt.Sprintf("no ip prefix-list %s %s", name, e.text))
		}
	}
	if !refers {
		f.reference = []string{want.reference()}
	}
	return f
}

// refers reports whether the configuration has line, a statement that uses the named prefix list.
func (r running) refers(list, line string) bool {
	return slices.ContainsFunc(r.users[list], func(words []string) bool { return strings.Join(words, " ") == line })
}

// foreignEntries returns the lines in the cluster's prefix list that are not from drover.
func (r running) foreignEntries(p Peering) []entry {
	return slices.DeleteFunc(slices.Clone(r.lists[p.listName()]), func(e entry) bool { return e.permit && slices.Contains(p.accepted(), e.span) })
}

// hasOtherFilter reports whether a group or one of its members already has a prefix filter. ZebOS would
// replace that one or refuse drover's.
func (r running) hasOtherFilter(group string) bool {
	return slices.ContainsFunc(r.block, func(words []string) bool {
		return len(words) == 5 && words[0] == "neighbor" && (words[1] == group || r.groupOf[words[1]] == group) &&
			(words[2] == "prefix-list" || words[2] == "distribute-list") && words[4] == "in"
	})
}

// Unfiltered says why a BIG-IP with this running configuration accepts more than the cluster's own
// prefixes, and how to change that. It is empty if the BIG-IP filters, or will after the next
// apply.
func Unfiltered(text string, want Peering) string {
	have := parseRunning(text)
	if conflicts(have, want) != nil || checkOwner(have, want) != nil { // the plan reports these errors
		return ""
	}
	return filterOf(have, want).without
}

// unfiltered returns the warning that no filter is installed, because it would reject the routes in beside.
func (p Peering) unfiltered(beside []netip.Prefix) string {
	var to []string
	for _, r := range beside {
		to = append(to, r.String())
	}
	return fmt.Sprintf("BIG-IP %s accepts all routes from the hosts: it has routes through them to %s, perhaps from another BGPPeer, which a filter for the cluster's own prefixes would remove. "+
		"Enter there a prefix list that permits them, %s and %s, and, for router bgp %d, neighbor %s prefix-list YOURS in; or stop announcing them, then apply again",
		p.BigIP, listing.Short(to, 3), p.accepted()[0], p.accepted()[1], p.LocalAS, p.Group())
}
