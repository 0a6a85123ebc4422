package assess

import (
	"fmt"
	"maps"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/calico"
	"github.com/droverctl/drover/provision/internal/cluster"
	"github.com/droverctl/drover/provision/internal/desired"
	"github.com/droverctl/drover/provision/internal/facts"
	"github.com/droverctl/drover/provision/internal/identity"
)

// discoverMembers finds the cluster's members. Those that the inventory does not name are kept; machines
// that took a member's name are refused.
func (a *assessor) discoverMembers() error {
	state := a.State
	if state.Phase != identity.Existing {
		return a.refuseReplaceWithoutCluster()
	}
	if err := a.requireReplacements(); err != nil {
		return err
	}
	a.warnOfAPI()
	if state.Etcd.Err != nil {
		a.warnUnobserved(fmt.Sprintf("etcd could not be asked who its members are: %v", state.Etcd.Err))
	}
	probed := a.Scope.Names()
	met := slices.DeleteFunc(slices.Clone(state.Members), func(m cluster.Member) bool { return !probed[m.Name] })
	if err := a.refuse(identity.Replaced(a.Cluster, state.Probes, met, a.mayDiffer)); err != nil {
		return err
	}
	bigips, kept := undeclaredPeerings(a.Cluster, state.API.Peers)
	a.Kept = unlistedMembers(a.Cluster, state.Members, state.Probes, state.API.NodesErr != nil)
	a.Kept.Passwords = kept
	a.Kept.Members = a.staying(a.Kept.Members)
	for _, m := range state.Members {
		a.Kept.Known = append(a.Kept.Known, m.Address)
	}
	if untold := state.API.PeersErr; untold != nil && state.API.NodesErr == nil {
		a.Warnings = append(a.Warnings, fmt.Sprintf("which BGP sessions hosts have with BIG-IPs could not be asked: %v", untold))
	}
	if a.Scope.Partial(a.Cluster) { // it changes none of the rest
		return a.findJoiningMasters()
	}
	for _, m := range a.Kept.Members {
		a.Warnings = append(a.Warnings, unlistedWarning(m))
	}
	for _, name := range bigips {
		a.Warnings = append(a.Warnings, fmt.Sprintf("BIG-IP %s: hosts have sessions with it that drover made, but the inventory does not name it: kept; "+
			"`kubectl delete bgppeers.%[2]s/%[3]s bgpfilters.%[2]s/%[3]s` ends them", name, calico.Group, calico.PeerName(name)))
	}
	for _, name := range kept {
		a.Warnings = append(a.Warnings, fmt.Sprintf("BIG-IP %s: the inventory gives no password, and hosts' BGP sessions with it have one: it stays. "+
			"Give it in its bigip block as well, or write no_password = true there to take it away", name))
	}
	return a.findJoiningMasters()
}

// undeclaredPeerings are those with which Calico has sessions and that the inventory does not name,
// or for which it does not give the password that these have.
func undeclaredPeerings(c *inventory.Cluster, peers map[string]bool) (unnamed, open []string) {
	for _, name := range slices.Sorted(maps.Keys(peers)) {
		f5, named := c.BigIP(name)
		switch {
		case !named:
			unnamed = append(unnamed, name)
		case peers[name] && !f5.Password.IsSet() && !f5.NoPassword:
			open = append(open, name)
		}
	}
	return unnamed, open
}

func unlistedWarning(m cluster.Member) string {
	return fmt.Sprintf("%s is a member but the inventory does not name it: kept; `drover node remove %[1]s` removes it", m.Name)
}

// unlistedMembers is who stays on every list besides the inventory's hosts. Where the API could
// not be asked, that is also whom the hosts have on theirs.
func unlistedMembers(c *inventory.Cluster, members []cluster.Member, seen map[string]facts.Snapshot, unknown bool) desired.Kept {
	if unknown {
		for _, h := range c.Hosts() {
			for _, b := range manifests.Backends(seen[h.Name].Texts[manifests.HAProxyConfigPath]) {
				members = cluster.Merge(members, []cluster.Member{{Name: b.Name, Address: b.Address, Master: true}})
			}
		}
	}
	return desired.Kept{Members: identity.Unlisted(c, members), Unknown: unknown}
}

// staying are the members that are not to go.
func (a *assessor) staying(members []cluster.Member) []cluster.Member {
	return slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return a.Scope.Leaves(m.Name) })
}
