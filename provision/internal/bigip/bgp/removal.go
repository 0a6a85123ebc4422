package bgp

import (
	"fmt"
	"maps"
	"slices"
)

// Removal returns the commands that remove a cluster's neighbors, peer-group and prefix list from a BIG-IP
// whose running configuration is text. The BGP process stays, because other peers may use it. Removal returns
// no commands if nothing is left, and a [ForeignGroupError] if the group may belong to another cluster.
func Removal(text string, p Peering) ([]string, error) {
	have := parseRunning(text)
	if err := checkOwner(have, p); err != nil {
		return nil, err
	}
	var inside []string // the commands within "router bgp"
	for _, a := range slices.SortedFunc(maps.Keys(have.groupOf), compareAddrs) {
		if have.groupOf[a] == p.Group() {
			inside = append(inside, fmt.Sprintf(" no neighbor %s peer-group %s", a, p.Group()))
		}
	}
	if _, ok := have.values("neighbor", p.Group(), "peer-group"); ok {
		inside = append(inside, fmt.Sprintf(" no neighbor %s peer-group", p.Group()))
	}
	if len(inside) > 0 { // with the AS number on the BIG-IP, which may differ from the inventory
		inside = append([]string{fmt.Sprintf("router bgp %d", have.as)}, inside...)
	}
	if !have.canRemoveList(p) {
		return inside, nil
	}
	if len(inside) > 0 {
		inside = append(inside, "exit")
	}
	return append(inside, "no ip prefix-list "+p.listName()), nil
}

// canRemoveList reports whether the cluster's prefix list exists and can be removed. It must belong to the cluster:
// the cluster's peer-group uses it, or it has only drover's entries. And nothing else may refer to it, because
// ZebOS, the BIG-IP's routing software, rejects all routes of a neighbor whose list does not exist.
func (r running) canRemoveList(p Peering) bool {
	name := p.listName()
	if len(r.lists[name]) == 0 || !r.refers(name, p.reference()) && len(r.foreignEntries(p)) > 0 {
		return false
	}
	return !r.listUsedByOthers(p)
}

// listUsedByOthers reports whether anything outside the cluster's peer-group refers to its prefix list.
func (r running) listUsedByOthers(p Peering) bool {
	return slices.ContainsFunc(r.users[p.listName()], func(words []string) bool {
		return words[0] != "neighbor" || words[1] != p.Group() && r.groupOf[words[1]] != p.Group()
	})
}
