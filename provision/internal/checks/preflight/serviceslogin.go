package preflight

import (
	"strings"

	"github.com/droverctl/drover/inventory/diag"
)

// servicesLogin reports each BIG-IP that the controller could not use with the settings of its services block.
func servicesLogin(r checkInput) diag.Problems {
	var all diag.Problems
	for _, f5 := range r.Cluster.ServingBigIPs() {
		if err := r.ServicesLogins[f5.Name]; err != nil {
			why, fix, _ := diag.FixInline.Cut(strings.TrimPrefix(err.Error(), f5.Name+": "))
			all = append(all, diag.Problem{
				Host: f5.Name, Severity: diag.Error, At: f5.Services.Where.Block.Ptr(),
				Measured: "its partition cannot be read", Wanted: "a login that can read the partition",
				Summary: "a master cannot read its partition for Services: " + why, Fix: fix,
			})
		}
		for _, text := range r.ServicesWarnings[f5.Name] {
			all = append(all, diag.Problem{
				Host: f5.Name, Severity: diag.Warning, At: f5.Services.Where.Block.Ptr(),
				Measured: "a step of the selftest is not ok", Wanted: "all steps ok",
				Summary: text, Fix: "ask its administrators; `drover bigip selftest " + f5.Name + "` shows all steps",
			})
		}
	}
	return all
}
