package assess

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/droverctl/drover/inventory"
)

// leaveOutUnusable corrects the inventory for the hosts that answer and are left out, so that no list of the cluster
// gets their addresses. One that is no member is taken out; a member counts as unreachable, where the cluster knows
// it. It returns the reason of a host without which the command cannot work.
func leaveOutUnusable(a *Result) error {
	s := a.State
	for _, name := range slices.Sorted(maps.Keys(s.Unreachable)) {
		why := s.LeftOut(name)
		if why == nil {
			continue
		}
		if isEssential(a, name) {
			return why
		}
		a.Unreachable[name] = why
		outsider := s.IsOutsider(name)
		a.Cluster = a.Cluster.Without(func(h inventory.Host) bool { return outsider && h.Name == name })
		for _, hosts := range [][]inventory.Host{a.Cluster.KubeMasters, a.Cluster.KubeNodes} { // Without has cloned them
			if i := slices.IndexFunc(hosts, func(h inventory.Host) bool { return h.Name == name }); i >= 0 && why.Copy != nil {
				hosts[i].Address = cmp.Or(s.KnownAt(name), hosts[i].Address)
			}
		}
	}
	return nil
}

// isEssential reports whether the command is about a host that is left out. A member that may have a copy can be
// removed, like any that cannot be reached.
func isEssential(a *Result, name string) bool {
	if c := a.State.Copy(name); c != nil && a.Selection.Leaves(name) {
		return c.Sure || c.Of != name
	}
	return a.Selection.Replaces(name) || a.Selection.Targets[name] && a.Selection.Partial(a.Cluster)
}

// warnOfMoves warns of each node that gets another address. A machine that is off looks like one that has moved.
func warnOfMoves(a *Result) {
	for _, h := range a.Cluster.KubeNodes {
		if was := a.State.Probes[h.Name].Address; was.IsValid() && was != h.Address && a.Selection.Targets[h.Name] && a.State.Node(h.Name).Address == was {
			a.Warnings = append(a.Warnings, fmt.Sprintf("no other %s answers at %s, so the machine at %s counts as moved. If it is a copy, keep the original off: both would run as one node",
				h.Name, was, h.Address))
		}
	}
}
