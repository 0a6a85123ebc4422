package bgp

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// This file decides whether a BGP peer-group on a BIG-IP belongs to this cluster. The group is named after the
// cluster, and drover must not change one that another cluster of the same name uses.

// ownerMark is the start of the description of a peer-group that drover created. The UID of the cluster
// follows, because two clusters may have the same name.
const ownerMark = "drover cluster"

// owner returns the UID in the description of a peer-group, or "".
func (r running) owner(group string) string {
	description, _ := r.values("neighbor", group, "description")
	uid, marked := strings.CutPrefix(strings.Join(description, " "), ownerMark+" ")
	if !marked {
		return ""
	}
	return uid
}

// ForeignGroupError is returned if a peer-group has the cluster's name, but may belong to another
// cluster.
type ForeignGroupError struct {
	BigIP, Group string
	AS           uint64   // of the BGP process
	UID          string   // of this cluster; empty if it has none yet
	Owner        string   // the UID in the group's description; empty if there is none
	Unknown      []string // addresses in the group that are not hosts of this cluster
}

func (e *ForeignGroupError) Error() string {
	text := fmt.Sprintf("BIG-IP %s has a peer-group %s with neighbors that are not hosts of this cluster: %s. ", e.BigIP, e.Group, strings.Join(e.Unknown, ", "))
	if e.Owner != "" {
		return text + fmt.Sprintf("It belongs to another cluster with that name and the UID %s, so drover does not change it. Rename the newer cluster; "+
			"if the other one no longer exists, enter there: router bgp %d, no neighbor %s peer-group", e.Owner, e.AS, e.Group)
	}
	text += "It may belong to another cluster with that name, so drover does not change it. "
	if e.UID == "" {
		return text + "Rename this cluster, or remove the group there"
	}
	return text + fmt.Sprintf("If it belongs to this cluster, enter there: router bgp %d, neighbor %s description %s %s", e.AS, e.Group, ownerMark, e.UID)
}

// checkOwner returns nil if the peer-group belongs to the cluster: its description has the cluster's UID, or
// all its neighbors are hosts of the cluster. The latter suffices because a host can be in only one cluster.
func checkOwner(have running, want Peering) error {
	g := want.Group()
	owner := have.owner(g)
	if owner != "" && owner == want.UID {
		return nil
	}
	unknown, known := groupMembers(have, want)
	// With want.Keep, the cluster's members could not be read, so the unknown neighbors may be among them. One
	// known neighbor is then enough for a group without an owner.
	if len(unknown) == 0 || owner == "" && want.Keep && known > 0 {
		return nil
	}
	return &ForeignGroupError{BigIP: want.BigIP, Group: g, AS: have.as, UID: want.UID, Owner: owner, Unknown: unknown}
}

// knows reports whether address belongs to a host of the cluster, including one that is being removed.
func (p Peering) knows(address string) bool {
	a, err := netip.ParseAddr(address)
	return err == nil && (slices.Contains(p.Known, a) || slices.ContainsFunc(p.Neighbors, func(n Neighbor) bool { return n.Address == a }))
}

// groupMembers returns the members of the group that the cluster does not know, and the number of
// those that it knows.
func groupMembers(have running, want Peering) (unknown []string, known int) {
	for _, a := range slices.SortedFunc(maps.Keys(have.groupOf), compareAddrs) {
		switch {
		case have.groupOf[a] != want.Group():
		case want.knows(a):
			known++
		default:
			unknown = append(unknown, a)
		}
	}
	return unknown, known
}
