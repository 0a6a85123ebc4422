package bgp

import (
	"fmt"
	"slices"
)

// ByHand returns the commands that an operator must paste on a manually managed BIG-IP. drover cannot read its
// configuration, so the commands depend on which hosts have a BGP session with it (up) and which do not
// (missing). If no host has one, the result is the complete configuration. Otherwise it only adds the missing
// neighbors, because setting the router ID again would reset the existing sessions.
func ByHand(p Peering, up, missing []string) []string {
	switch {
	case len(missing) == 0:
		return nil
	case len(up) == 0:
		return Render(p)
	}
	lines := []string{fmt.Sprintf("router bgp %d", p.LocalAS)}
	for _, n := range p.sorted() {
		if slices.Contains(missing, n.Name) {
			lines = append(lines, fmt.Sprintf(" neighbor %s peer-group %s", n.Address, p.Group()))
		}
	}
	return Paste(lines)
}
