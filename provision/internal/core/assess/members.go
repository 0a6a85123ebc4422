package assess

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// discoverMembers compares the hosts that belong to the running cluster (its members) with the inventory.
// Members that the inventory omits are recorded in a.Kept, so that the plan leaves them in place. It refuses
// the operation if a different machine has taken a member's name.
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
		a.warnUnobserved(fmt.Sprintf("etcd's members could not be listed: %v", state.Etcd.Err))
	}
	probed := a.Selection.Names()
	inScope := slices.DeleteFunc(slices.Clone(state.Members), func(m cluster.Machine) bool { return !probed[m.Name] })
	if err := a.refuse(identity.Replaced(a.Cluster, state.Probes, inScope, a.mayDiffer)); err != nil {
		return err
	}
	// bigips are missing from the inventory. kept are BIG-IPs whose BGP password is missing from it; that password
	// stays.
	bigips, kept := undeclaredPeerings(a.Cluster, state.API.Peers)
	a.Kept = unlistedMembers(a.Cluster, state.Members, state.Probes, state.API.NodesErr != nil)
	a.Kept.Passwords = kept
	a.keepPasswords()
	a.Kept.Members = a.staying(a.Kept.Members)
	// Known has the address of every member, including those being removed.
	for _, m := range state.Members {
		a.Kept.Known = append(a.Kept.Known, m.Address)
	}
	for _, at := range state.Etcd.Recovery.Latest.Lost {
		a.Kept.Known = append(a.Kept.Known, at)
	}
	if err := state.API.PeersErr; err != nil && state.API.NodesErr == nil {
		a.Warnings = append(a.Warnings, fmt.Sprintf("Calico's BGP peers could not be listed: %v", err))
	}
	if a.Selection.Partial(a.Cluster) { // only some hosts are targeted; the warnings below concern the whole cluster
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

// keepPasswords records the BGP passwords that the inventory changes. Only `drover bgp password` changes them.
func (a *assessor) keepPasswords() {
	a.Kept.PasswordsUnread = a.State.API.PeersErr != nil && len(a.Cluster.BigIPs) > 0
	for _, f5 := range a.Cluster.BigIPs {
		have := a.State.API.Peers[f5.Name]
		if have.Differs {
			a.Kept.Waiting = append(a.Kept.Waiting, f5.Name)
		}
		if have.Differs && have.Signed {
			a.Kept.Passwords = append(slices.Clone(a.Kept.Passwords), f5.Name)
		}
	}
	if len(a.Kept.Waiting) > 0 && a.Selection.Changes() {
		waits := fmt.Sprintf("a change of the BGP password of %s waits: `drover bgp password` makes it, one BIG-IP after the other", strings.Join(a.Kept.Waiting, ", "))
		a.Waiting, a.Warnings = append(a.Waiting, waits), append(a.Warnings, waits)
	}
}

// undeclaredPeerings returns the BIG-IPs that Calico peers with but the inventory omits, and those whose
// sessions have a password that the inventory does not mention. peers has the BIG-IPs that Calico peers with.
func undeclaredPeerings(c *inventory.Cluster, peers map[string]calico.Peering) (unlisted, withPassword []string) {
	for _, name := range slices.Sorted(maps.Keys(peers)) {
		f5, named := c.BigIP(name)
		switch {
		case !named:
			unlisted = append(unlisted, name)
		case peers[name].Signed && !f5.Password.IsSet() && !f5.NoPassword:
			withPassword = append(withPassword, name)
		}
	}
	return unlisted, withPassword
}

func unlistedWarning(m cluster.Machine) string {
	return fmt.Sprintf("%s is in the cluster but not in the inventory: drover leaves it alone; `drover node remove %[1]s` removes it", m.Name)
}

// unlistedMembers returns the members that the inventory omits; they stay in the load balancer and BGP
// configurations. If the Nodes could not be listed (unknown), it also looks for masters in the hosts' HAProxy
// configurations.
func unlistedMembers(c *inventory.Cluster, members []cluster.Machine, seen map[string]probe.Snapshot, unknown bool) desired.Kept {
	if unknown {
		for _, h := range c.Hosts() {
			for _, b := range manifests.Backends(seen[h.Name].Texts[manifests.HAProxyConfigPath]) {
				members = cluster.Merge(members, []cluster.Machine{{Name: b.Name, Address: b.Address, Master: true}})
			}
		}
	}
	return desired.Kept{Members: identity.Unlisted(c, members), Unknown: unknown}
}

// staying returns the members that are neither being removed nor lost. A load balancer may still list a lost master.
func (a *assessor) staying(members []cluster.Machine) []cluster.Machine {
	return slices.DeleteFunc(slices.Clone(members), func(m cluster.Machine) bool {
		_, lost := a.State.Etcd.Recovery.Latest.Lost[m.Name]
		return a.Selection.Leaves(m.Name) || lost && m.Master
	})
}
