package identity

import (
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/facts"
)

// Foreign returns a problem for each probed host whose membership file names another cluster or another
// host. Not even a reset may change such a host.
func Foreign(c *inventory.Cluster, seen map[string]facts.Snapshot) diag.Problems {
	_, problems := readNotes(c, seen)
	return slices.DeleteFunc(problems, func(p diag.Problem) bool { return p.Host == "" })
}
