package provision

import (
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/history"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/membership"
	"github.com/droverctl/drover/provision/plan"
)

// A machine that was removed without being reset has its kubelet and the credentials of
// that still. It makes no Node; but under one of its name it would speak, beside the
// machine that has the name by then. So the masters remember it, and whoever gives its
// name to another is told.

// toGo are the machines that are to leave the cluster as they are.
func (s *Session) toGo() (all []history.Machine) {
	for _, n := range s.proposal.Leaving {
		if !n.Reached && !n.Ended { // else the run before has told
			all = append(all, history.Machine{Name: n.Name, ID: s.state.MachineID(n.Name)})
		}
	}
	return all
}

// went are those that have, and those that were reset.
func (s *Session) went(o Outcome, wiped []string) []history.Machine {
	all := slices.DeleteFunc(s.toGo(), func(m history.Machine) bool {
		id := func(kind string) string { return string(plan.NewID(plan.ClusterHost, kind, m.Name)) }
		return !slices.Contains(o.IDs, id("node")) && !slices.Contains(o.IDs, id("former-node"))
	})
	for _, name := range wiped {
		if id := s.state.Probes[name].MachineID; id != "" {
			all = append(all, history.Machine{Name: name, ID: id, Reset: true})
		}
	}
	return all
}

// warnOfUnreset tells of machines that had the name of one that joins, and have their
// disks still. Where nobody joins, nobody is asked.
func (s *Session) warnOfUnreset() {
	if s.state.Phase != identity.Existing {
		return
	}
	joins := slices.DeleteFunc(s.Cluster.Hosts(), func(h inventory.Host) bool {
		snap, reached := s.state.Probes[h.Name]
		_, noted := snap.Texts[membership.Path]
		return !reached || noted || !s.scope.Targets[h.Name]
	})
	if len(joins) == 0 {
		return
	}
	if err := s.state.Runs.Err; err != nil {
		s.Warnings = append(s.Warnings, fmt.Sprintf("whether a machine was removed without being reset whose name another is to have could not be asked: %v", err))
	}
	removed := history.Unreset(s.state.Runs.All)
	for _, h := range joins {
		for _, r := range removed {
			if r.Name == h.Name && (r.ID == "" || r.ID != s.state.Probes[h.Name].MachineID) {
				s.Warnings = append(s.Warnings, fmt.Sprintf("another machine that was %s was removed on %s and not reset since: when it comes back with its disk, its kubelet speaks for the new one as well, and runs its pods a second time. Reset it where it is, or see that it stays off",
					h.Name, r.When.UTC().Format("2006-01-02")))
			}
		}
	}
}
