package identity

import (
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// Foreign returns a problem for each host whose membership file, which drover writes when a host joins, names
// another cluster or another host. Not even a reset may change such a host. seen holds the state of the reachable
// hosts by name.
func Foreign(c *inventory.Cluster, seen map[string]probe.Snapshot) diag.Problems {
	_, problems := readNotes(c, seen)
	// Drop the problems that concern no single host.
	return slices.DeleteFunc(problems, func(p diag.Problem) bool { return p.Host == "" })
}

// TwoClusters reports whether the hosts belong to several clusters with the inventory's name.
func TwoClusters(c *inventory.Cluster, seen map[string]probe.Snapshot) bool {
	_, problems := readNotes(c, seen)
	return slices.ContainsFunc(problems, func(p diag.Problem) bool { return p.Code == "two-clusters" })
}

// Displaced returns an error if a probed master was installed for another address than the inventory has. A command
// that does not look for the original must use neither its keys nor its data.
func Displaced(c *inventory.Cluster, probe probe.Snapshot) error {
	if h, _ := c.Host(probe.Host); probe.Address.IsValid() && probe.Address != h.Address {
		return fmt.Errorf("%s: it was installed at %s, and may be a copy: see `drover status`", h.Name, probe.Address)
	}
	return nil
}
