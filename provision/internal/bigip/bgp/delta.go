package bgp

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/listing"
)

// Render returns the complete configuration for a BIG-IP without BGP, to paste into imish, its routing shell.
// If the BIG-IP already runs BGP, use [Delta], which keeps the router ID: changing it resets all sessions.
func Render(p Peering) []string {
	lines, err := Delta("", p)
	if err != nil { // an empty configuration has no conflicts
		panic("bgp: " + err.Error())
	}
	return Paste(lines)
}

// Paste adds the commands that an interactive imish needs, and saves the configuration.
func Paste(lines []string) []string {
	if len(lines) == 0 {
		return nil
	}
	out := append([]string{"enable", "configure terminal"}, lines...)
	return append(out, "end", "write")
}

// Delta returns the commands that bring a BIG-IP's running configuration, text, in line with want. They change
// only the cluster's peer-group, its members and its prefix list, and add missing settings of the BGP process.
// A conflict with configuration that drover does not manage is an error.
func Delta(text string, want Peering) ([]string, error) {
	have := parseRunning(text)
	if err := conflicts(have, want); err != nil {
		return nil, err
	}
	if err := checkOwner(have, want); err != nil {
		return nil, err
	}
	var inside []string // the commands within "router bgp"
	if have.as == 0 {   // no BGP process yet
		inside = append(inside, "bgp router-id "+want.RouterID.String())
	}
	inside = append(inside, processSettings(have, want)...)
	var filter filter // the prefix list that limits which routes the BIG-IP accepts from the hosts
	if unknown, _ := groupMembers(have, want); len(unknown) > 0 && have.owner(want.Group()) != want.UID {
		want.UID = "" // the group has unknown members, so do not mark it as this cluster's yet
	} else {
		filter = filterOf(have, want)
	}
	inside = append(inside, groupSettings(have, want)...)
	inside = append(inside, filter.reference...)
	inside = append(inside, members(have, want)...)

	var out []string
	if max(want.LocalAS, want.ClusterAS) > 65535 && !have.extended { // four-byte AS numbers must be enabled
		if others := have.othersNeighbors(want.Group()); len(others) > 0 {
			return nil, diag.FixInline.Wrap(fmt.Errorf("BIG-IP %s needs `%s` for an AS above 65535. That resets all its BGP sessions, also those with %s",
				want.BigIP, extendedASN, listing.Short(others, 3)), "have its administrators enter that line when it suits them, or use AS numbers up to 65535")
		}
		out = append(out, extendedASN)
	}
	out = append(out, filter.list...)
	if len(inside) > 0 {
		out = append(out, fmt.Sprintf("router bgp %d", want.LocalAS))
		for _, l := range inside {
			out = append(out, " "+l)
		}
	}
	return out, nil
}

const extendedASN = "bgp extended-asn-cap"

// othersNeighbors returns the addresses of the neighbors that are not in a peer-group, in order.
func (r running) othersNeighbors(group string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.known)), func(name string) bool {
		_, err := netip.ParseAddr(name)
		return err != nil || r.groupOf[name] == group
	})
}

// conflicts returns an error if the BIG-IP has a different AS number, or has one of the hosts as a neighbor
// outside the cluster's peer-group.
func conflicts(have running, want Peering) error {
	if have.as != 0 && have.as != uint64(want.LocalAS) {
		return fmt.Errorf("BIG-IP %s runs BGP as AS %d, the inventory says %d", want.BigIP, have.as, want.LocalAS)
	}
	var errs []error
	for _, n := range want.inInventory() { // members that are not in the inventory keep their configuration
		a := n.Address.String()
		if !have.known[a] || have.groupOf[a] == want.Group() {
			continue
		}
		whose := "without a peer-group"
		if g := have.groupOf[a]; g != "" {
			whose = "in peer-group " + g
		}
		errs = append(errs, fmt.Errorf("BIG-IP %s already has neighbor %s (%s) %s; remove it there, or the host from the inventory", want.BigIP, a, n.Name, whose))
	}
	return errors.Join(errs...)
}

// processSettings returns missing settings of the BGP process. Existing values are never changed, because
// others may depend on them.
func processSettings(have running, want Peering) []string {
	var out []string
	if _, ok := have.values("bgp", "graceful-restart"); !ok {
		out = append(out, fmt.Sprintf("bgp graceful-restart restart-time %d", restartTime))
	}
	kind := "ibgp"
	if want.LocalAS != want.ClusterAS {
		kind = "ebgp"
	}
	if _, ok := have.values("max-paths", kind); !ok {
		out = append(out, fmt.Sprintf("max-paths %s %d", kind, maxPaths))
	}
	return out
}

// groupSettings returns the settings of the peer-group that differ. The timers are set for the group,
// because "timers bgp" would also change all other sessions.
func groupSettings(have running, want Peering) []string {
	g := want.Group()
	var out []string
	if rest, ok := have.values("neighbor", g, "peer-group"); !ok || len(rest) > 0 {
		out = append(out, fmt.Sprintf("neighbor %s peer-group", g))
	}
	settings := [][]string{
		{"remote-as", strconv.FormatUint(uint64(want.ClusterAS), 10)},
		{"maximum-prefix", strconv.Itoa(want.MaxPrefix()), "warning-only"},
		{"timers", strconv.Itoa(keepalive), strconv.Itoa(hold)},
	}
	if want.UID != "" {
		settings = append(settings, append([]string{"description"}, strings.Fields(ownerMark+" "+want.UID)...))
	}
	for _, s := range settings {
		rest, ok := have.values("neighbor", g, s[0])
		if s[0] == "maximum-prefix" && len(rest) == 3 { // the optional threshold is in between
			rest = []string{rest[0], rest[2]}
		}
		if n := len(s) - 1; ok && len(rest) >= n && slices.Equal(rest[:n], s[1:]) {
			continue
		}
		out = append(out, fmt.Sprintf("neighbor %s %s", g, strings.Join(s, " ")))
	}
	return append(out, password(have, want)...)
}

// password returns the command that sets or removes the peer-group's password, if one is needed. Unless want.Reveal
// is set, a comment ("!") takes the place of a command that would show the password.
func password(have running, want Peering) []string {
	key := []string{"neighbor", want.Group(), "password"}
	rest, ok := have.values(key...)
	var first []string
	if ok { // ZebOS gives a group's new password only to the members that have none
		first = []string{"no " + strings.Join(key, " ")}
	}
	switch {
	case want.OnlyNew && have.known[want.Group()]:
		return nil
	case ok && want.NoPassword:
		return first
	case !want.Password.IsSet():
		return nil
	case ok && (have.encrypted || len(rest) != 1): // the existing password cannot be compared
		if !want.Replace {
			return nil
		}
	case ok && rest[0] == want.Password.Reveal():
		return nil
	case !want.Reveal:
		return append(first, "! "+strings.Join(key, " ")+" (not shown: enter the BGP password of the inventory here)")
	}
	return append(first, strings.Join(append(key, want.Password.Reveal()), " "))
}

// members returns the lines that add and remove neighbors. Removing a neighbor from the group deletes it, because
// its AS number comes from the group. Neighbors outside the group are not affected. A cluster member that the
// inventory omits (Kept) is not added if it is already a neighbor of any kind. Nothing is removed if the cluster's
// members could not be read (want.Keep).
func members(have running, want Peering) []string {
	wanted := map[string]bool{}
	var add, remove []string
	for _, n := range want.sorted() {
		a := n.Address.String()
		wanted[a] = true
		if have.groupOf[a] != want.Group() && !(n.Kept && have.known[a]) {
			add = append(add, fmt.Sprintf("neighbor %s peer-group %s", a, want.Group()))
		}
	}
	for _, a := range slices.SortedFunc(maps.Keys(have.groupOf), compareAddrs) {
		if have.groupOf[a] == want.Group() && !wanted[a] && !want.Keep {
			remove = append(remove, fmt.Sprintf("no neighbor %s peer-group %s", a, want.Group()))
		}
	}
	return append(add, remove...)
}

// compareAddrs compares texts that are valid addresses.
func compareAddrs(a, b string) int {
	x, _ := netip.ParseAddr(a)
	y, _ := netip.ParseAddr(b)
	return x.Compare(y)
}
