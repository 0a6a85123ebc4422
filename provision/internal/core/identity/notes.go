package identity

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// readNotes parses each host's membership note: the file, written when the host joins, that records the
// cluster's name and UID and the host's name. It reports machines that belong to another cluster, or that
// joined this one under another name.
func readNotes(c *inventory.Cluster, seen map[string]probe.Snapshot) (map[string]membership.Note, diag.Problems) {
	notes := map[string]membership.Note{}
	var problems diag.Problems
	uids := map[string]string{} // UID to the first host with it
	for _, h := range c.Hosts() {
		if !HasNote(seen[h.Name]) {
			continue
		}
		match, n := Expected{Cluster: c.Name, Name: h.Name}.Compare(seen[h.Name])
		notes[h.Name] = n
		switch match {
		case OtherCluster:
			problems = append(problems, diag.Problem{
				Code: "host-of-another-cluster", Host: h.Name, At: h.Where.Block.Ptr(),
				Summary: fmt.Sprintf("%s belongs to the cluster %q, not to %q", h.Name, n.Cluster, c.Name),
				Fix:     "check the host's address; to take it over, run `drover reset` there with the inventory of its cluster first",
			})
			continue
		case OtherHost:
			problems = append(problems, diag.Problem{
				Code: "another-host", Host: h.Name, At: h.Where.At("address").Ptr(),
				Summary: fmt.Sprintf("the machine at %s is %s of this cluster, and the inventory calls it %s", h.Address, n.Host, h.Name),
				Detail:  "drover cannot rename a host: its Node, its certificates and its address blocks go by its name.",
				Fix:     fmt.Sprintf("check the host's address, or call it %s again", n.Host),
			})
		}
		if _, known := uids[n.UID]; !known {
			uids[n.UID] = h.Name
		}
	}
	if len(uids) > 1 {
		var words []string
		for _, uid := range slices.Sorted(maps.Keys(uids)) {
			words = append(words, fmt.Sprintf("%s (on %s)", uid, uids[uid]))
		}
		problems = append(problems, diag.Problem{
			Code: "two-clusters", At: c.Where.Block.Ptr(),
			Summary: fmt.Sprintf("the hosts belong to %d different clusters named %q: %s", len(uids), c.Name, strings.Join(words, ", ")),
			Fix:     "split the inventory, or reset the hosts that do not belong",
		})
	}
	return notes, problems
}
