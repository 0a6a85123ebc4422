package bgp

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/listing"
)

// overLimit matches how a BIG-IP says that a session was ended for too many prefixes (RFC 4486, subcode 1).
var overLimit = regexp.MustCompile(`(?i)maximum number of prefixes`)

// cutOff returns one finding, with the fix, for all hosts whose sessions the BIG-IP has ended at its prefix limit.
func cutOff(want Peering, sessions []Session) []Finding {
	var hosts []string
	for _, s := range sessions {
		if s.Up() || !overLimit.MatchString(s.Reason) {
			continue
		}
		if i := slices.IndexFunc(want.Neighbors, func(n Neighbor) bool { return n.Address == s.Peer }); i >= 0 {
			hosts = append(hosts, want.Neighbors[i].Name)
		}
	}
	if len(hosts) == 0 {
		return nil
	}
	what := fmt.Sprintf("the BIG-IP cut off %s at its prefix limit: the usual cause are services with externalTrafficPolicy: Local, which are announced individually",
		listing.Short(hosts, 3))
	fix := fmt.Sprintf("it needs the line \"neighbor %s maximum-prefix %d warning-only\". Then enter \"clear ip bgp\" with each host's address there",
		want.Group(), want.MaxPrefix())
	return []Finding{{Kind: PrefixLimit, Text: diag.FixInline.Join(what, fix)}}
}

// Crowded returns a finding for each host from which a BIG-IP receives more BGP prefixes than the cluster should
// need (want.MaxPrefix). sessions are those that the BIG-IP reports.
func Crowded(want Peering, sessions []Session) []Finding {
	var found []Finding
	for _, s := range sessions {
		if s.Prefixes <= want.MaxPrefix() {
			continue
		}
		if i := slices.IndexFunc(want.Neighbors, func(n Neighbor) bool { return n.Address == s.Peer }); i >= 0 {
			found = append(found, Finding{Kind: ManyPrefixes, Host: want.Neighbors[i].Name, Text: fmt.Sprintf(
				"it announces %d prefixes, but at most %d are expected: the usual cause are services with externalTrafficPolicy: Local, which are announced individually",
				s.Prefixes, want.MaxPrefix())})
		}
	}
	return found
}

// CrowdedByHand is like Crowded, for a manually managed BIG-IP that drover cannot query. It uses the sessions
// that each host reports instead, given in hosts by host name.
func CrowdedByHand(want Peering, hosts map[string][]Session) []Finding {
	var sessions []Session
	for _, n := range want.Neighbors {
		for _, s := range hosts[n.Name] {
			if s.Peer == want.RouterID && s.Up() { // RouterID is the BIG-IP's address
				sessions = append(sessions, Session{Peer: n.Address, Prefixes: s.Announced})
			}
		}
	}
	found := Crowded(want, sessions)
	for i := range found {
		found[i].Text += fmt.Sprintf(". Make sure that the BIG-IP has the line \"neighbor %s maximum-prefix %d warning-only\": without \"warning-only\" it ends such sessions", want.Group(), want.MaxPrefix())
	}
	return found
}
