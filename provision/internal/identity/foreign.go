package identity

import (
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/facts"
)

// Foreign returns a problem for each host whose membership file, which drover writes when a host joins, names
// another cluster or another host. Not even a reset may change such a host. seen holds the state of the reachable
// hosts by name.
func Foreign(c *inventory.Cluster, seen map[string]facts.Snapshot) diag.Problems {
	_, problems := readNotes(c, seen)
	// Drop the problems that concern no single host.
	return slices.DeleteFunc(problems, func(p diag.Problem) bool { return p.Host == "" })
}
