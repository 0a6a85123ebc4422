package assess

import (
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/machine/interference"
	"github.com/droverctl/drover/provision/listing"
)

// namedHosts is how many hosts with the same fault are named.
const namedHosts = 3

// findFaults sets Faults, and warns of them. Hosts with the same fault share a line.
func (a *assessor) findFaults() {
	var order, noFelix []string
	hosts := map[string][]string{}
	for _, h := range a.Selection.Hosts {
		if a.State.Probes[h.Name].Running.NoFelix {
			noFelix = append(noFelix, h.Name)
		}
		for _, text := range a.faultsOf(h) {
			if hosts[text] == nil {
				order = append(order, text)
			}
			hosts[text] = append(hosts[text], h.Name)
		}
	}
	for _, text := range order {
		on := hosts[text]
		if len(on) == 1 {
			text = strings.ReplaceAll(text, "="+interference.ThisHost, "="+on[0])
		}
		a.Faults = append(a.Faults, listing.Short(on, namedHosts)+": "+text)
	}
	a.Warnings = append(a.Warnings, a.Faults...)
	if len(noFelix) > 0 {
		a.warnUnobserved(listing.Short(noFelix, namedHosts) + ": could not look whether Calico's rules and files are as they should be: no Felix that drover knows runs there")
	}
}

// faultsOf returns the faults of a host that the inventory does not waive. Those of a host that has no kubelet yet
// are left to the preflight checks.
func (a *assessor) faultsOf(h inventory.Host) (faults []string) {
	snap := a.State.Probes[h.Name]
	found := snap.Running.Foreign
	if !a.Selection.Targets[h.Name] || snap.Units[manifests.KubeletUnit].Load != "loaded" {
		return nil
	}
	if _, waived := a.Cluster.Preflight.Waiver(interference.DropInCheck, h.Name); !waived {
		for _, d := range found.HarmfulDropIns(a.Cluster, h.Role) {
			runs := ", at the latest from the next boot"
			if program := snap.Running.Programs[d.Unit]; program != "" {
				runs = ", which runs " + program
			}
			faults = append(faults, diag.FixInline.Join(d.Summary()+runs, d.Fix()))
		}
	}
	for _, f := range append(found.ForwardFaults(a.Cluster, h.Role), found.Faults(a.Cluster)...) {
		if _, waived := a.Cluster.Preflight.Waiver(f.Check, h.Name); !waived {
			faults = append(faults, diag.FixInline.Join(f.Summary, f.Fix))
		}
	}
	return faults
}
