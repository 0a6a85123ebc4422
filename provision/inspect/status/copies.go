package status

import (
	"github.com/droverctl/drover/provision/internal/checks/preflight"
	"github.com/droverctl/drover/provision/internal/core/identity"
)

// copyProblems names the hosts that are copies, and the empty ones that cannot join for the machine-id of a member,
// which the reset of a copy leaves.
func (o *Observation) copyProblems() (ps problems) {
	members := map[string]string{} // by machine-id
	for _, h := range o.Selection.Hosts {
		if snap := o.State.Probes[h.Name]; identity.HasNote(snap) && snap.MachineID != "" {
			members[snap.MachineID] = h.Name
		}
	}
	for _, h := range o.Selection.Hosts {
		snap, why := o.State.Probes[h.Name], o.State.LeftOut(h.Name)
		_, waived := o.Cluster.Preflight.Waiver("machine-id-twice", h.Name)
		switch twin := members[snap.MachineID]; {
		case why != nil && why.Copy != nil && why.Copy.Of == h.Name: // while it stands in for a master, the quorum may seem lost
			ps.adopt(harmCause, "", why.Error())
		case why != nil:
			ps.adopt(harmRefused, "", why.Error())
		case twin != "" && !identity.HasNote(snap) && !waived && !o.Refusals.Concern(h.Name):
			ps.add(harmRefused, preflight.NewMachineID, "%s: it cannot join with the machine-id of %s", h.Name, twin)
		}
	}
	return ps
}
