package assess

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/fleet/history"
	"github.com/droverctl/drover/provision/listing"
)

// warnOfCluster turns failures to observe the cluster into warnings: it could not be identified (State.Err), its
// credentials could not be obtained (State.KeysErr), or its API did not answer.
func (a *assessor) warnOfCluster() {
	if err := cmp.Or(a.State.Err, a.State.KeysErr); err != nil {
		a.Warnings = append(a.Warnings, err.Error())
	}
	a.warnOfKeys()
	a.warnOfAPI()
}

// warnOfKeys warns if drover had to read the cluster's private keys from a master. Normally the master signs
// drover's client certificate itself, and the keys stay there.
func (a *assessor) warnOfKeys() {
	if why := a.State.KeysRead; why != nil {
		a.Warnings = append(a.Warnings, fmt.Sprintf("the cluster's private keys had to be read, because %v", why))
	}
}

// warnOfAPI warns if the API did not answer.
func (a *assessor) warnOfAPI() {
	if why := a.State.API.Err; why != nil {
		a.warnUnobserved(fmt.Sprintf("the cluster's API could not be asked, so what it holds is not known: %v", why))
	}
}

// warnOfExcluded warns about nodes that an unfinished removal left out of service: cordoned, or no longer
// announcing Service addresses (Member.Excluded says which). It skips nodes that this run removes or replaces and,
// if the run targets only some hosts, the other nodes.
func (a *assessor) warnOfExcluded() {
	if a.State.Phase != identity.Existing {
		return
	}
	partial := a.Selection.Partial(a.Cluster)
	for _, m := range a.State.Members {
		if m.Excluded() == "" || partial && !a.Selection.Targets[m.Name] || a.Selection.Leaves(m.Name) || a.Selection.Replaces(m.Name) {
			continue
		}
		a.Warnings = append(a.Warnings, fmt.Sprintf("%s has an unfinished removal: it is %s. `drover node uncordon %[1]s` has it serve again, `drover node remove %[1]s` goes on",
			m.Name, m.Excluded()))
	}
}

// warnOfRegistries warns of registries for which hosts have drover's settings, and the inventory has none. They stay:
// a file of the inventory that is missing must not send pulls to the internet.
func (a *assessor) warnOfRegistries() {
	named, hosts := a.Cluster.AllRegistries(), map[string][]string{}
	for _, h := range a.Cluster.Hosts() {
		for _, name := range a.State.Probes[h.Name].Registries() {
			if !slices.ContainsFunc(named, func(r inventory.Registry) bool { return r.Name == name }) {
				hosts[name] = append(hosts[name], h.Name)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(hosts)) {
		a.Warnings = append(a.Warnings, fmt.Sprintf("the inventory no longer has settings for the registry %s, and those on %s stay: write them again, or take them away with registry %[1]q {}",
			name, listing.Short(hosts[name], 3)))
	}
}

// warnOfNotReset warns if a joining host has the name of a machine that was removed from the cluster without
// being wiped. That machine still has valid kubelet credentials for the name. A host counts as joining if it
// lacks drover's membership file (identity.HasNote).
func (a *assessor) warnOfNotReset() {
	if a.State.Phase != identity.Existing {
		return
	}
	joins := slices.DeleteFunc(a.Cluster.Hosts(), func(h inventory.Host) bool {
		snap, reached := a.State.Probes[h.Name]
		noted := identity.HasNote(snap)
		return !reached || noted || !a.Selection.Targets[h.Name]
	})
	if len(joins) == 0 {
		return
	}
	if err := a.State.Runs.Err; err != nil {
		a.Warnings = append(a.Warnings, fmt.Sprintf("cannot check the history for removed machines with the name of a joining host: %v", err))
	}
	// The run history lists the machines that were removed and not reset since. If the machine ID is that of the
	// joining host, the same machine is returning, which is harmless.
	removed := history.Unreset(a.State.Runs.All)
	for _, h := range joins {
		for _, r := range removed {
			if r.Name == h.Name && (r.ID == "" || r.ID != a.State.Probes[h.Name].MachineID) {
				a.Warnings = append(a.Warnings, fmt.Sprintf("another machine that was %s was removed on %s and not reset since: if it boots again, both machines run as the same node. Reset it, or keep it off",
					h.Name, r.When.UTC().Format("2006-01-02")))
			}
		}
	}
}
