package preflight

import (
	"slices"

	"github.com/droverctl/drover/inventory/diag"
)

// bgpPassword reports each new BIG-IP for which the inventory neither sets a password nor declines one.
func bgpPassword(r checkInput) diag.Problems {
	var all diag.Problems
	for _, f5 := range r.Cluster.BigIPs {
		if slices.Contains(r.NewBigIPs, f5.Name) && !f5.Password.IsSet() && !f5.NoPassword {
			all = append(all, diag.Problem{
				Host: f5.Name, Severity: diag.Error, At: f5.Where.Block.Ptr(), Measured: "no password", Wanted: "a BGP password",
				Summary: "its BGP sessions would have no password, so any machine with a host's address could announce routes to it",
				Fix:     `write password = file("/etc/drover/bgp.secret") into its bigip block, or no_password = true to do without`,
			})
		}
	}
	return all
}
