package provision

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

// meet finds the cluster's members. Those that the inventory does not name are kept; machines
// that took a member's name are refused.
func (s *Session) meet() error {
	state := s.state
	if state.Phase != identity.Existing {
		return s.nothingToReplace()
	}
	if err := s.newcomersAway(); err != nil {
		return err
	}
	s.warnOfAPI()
	if state.Etcd.Err != nil {
		s.unable(fmt.Sprintf("etcd could not be asked who its members are: %v", state.Etcd.Err))
	}
	probed := s.scope.Names()
	met := slices.DeleteFunc(slices.Clone(state.Members), func(m cluster.Member) bool { return !probed[m.Name] })
	if err := s.refuse(identity.Replaced(s.Cluster, state.Probes, met, s.mayDiffer)); err != nil {
		return err
	}
	bigips, kept := unsaidOfBigIPs(s.Cluster, state.API.Peers)
	s.kept = keep(s.Cluster, state.Members, state.Probes, state.API.NodesErr != nil)
	s.kept.Passwords = kept
	s.kept.Members = s.staying(s.kept.Members)
	for _, m := range state.Members {
		s.kept.Known = append(s.kept.Known, m.Address)
	}
	if untold := state.API.PeersErr; untold != nil && state.API.NodesErr == nil {
		s.Warnings = append(s.Warnings, fmt.Sprintf("which BGP sessions hosts have with BIG-IPs could not be asked: %v", untold))
	}
	if s.scope.Partial(s.Cluster) { // it changes none of the rest
		return s.meetJoiners()
	}
	for _, m := range s.kept.Members {
		s.Warnings = append(s.Warnings, unnamed(m))
	}
	for _, name := range bigips {
		s.Warnings = append(s.Warnings, fmt.Sprintf("BIG-IP %s: hosts have sessions with it that drover made, but the inventory does not name it: kept; "+
			"`kubectl delete bgppeers.%[2]s/%[3]s bgpfilters.%[2]s/%[3]s` ends them", name, calico.Group, calico.PeerName(name)))
	}
	for _, name := range kept {
		s.Warnings = append(s.Warnings, fmt.Sprintf("BIG-IP %s: the inventory gives no password, and hosts' BGP sessions with it have one: it stays. "+
			"Give it in its bigip block as well, or write no_password = true there to take it away", name))
	}
	return s.meetJoiners()
}

// warnOfAPI tells that the cluster's API could not be asked.
func (s *Session) warnOfAPI() {
	if why := s.state.API.Err; why != nil {
		s.unable(fmt.Sprintf("the cluster's API could not be asked, so what it holds is not known: %v", why))
	}
}

// unsaidOfBigIPs are those with which Calico has sessions and that the inventory does not name,
// or for which it does not give the password that these have.
func unsaidOfBigIPs(c *inventory.Cluster, peers map[string]bool) (unnamed, open []string) {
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

func unnamed(m cluster.Member) string {
	return fmt.Sprintf("%s is a member but the inventory does not name it: kept; `drover node remove %[1]s` removes it", m.Name)
}

// keep is who stays on every list besides the inventory's hosts. Where the API could
// not be asked, that is also whom the hosts have on theirs.
func keep(c *inventory.Cluster, members []cluster.Member, seen map[string]facts.Snapshot, unknown bool) desired.Kept {
	if unknown {
		for _, h := range c.Hosts() {
			for _, b := range manifests.Backends(seen[h.Name].Texts[manifests.HAProxyConfigPath]) {
				members = cluster.Merge(members, []cluster.Member{{Name: b.Name, Address: b.Address, Master: true}})
			}
		}
	}
	return desired.Kept{Members: identity.Unlisted(c, members), Unknown: unknown}
}
