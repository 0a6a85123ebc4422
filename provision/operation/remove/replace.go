package remove

import (
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
)

// Replacing a kube-node is a removal followed by a join. The previous machine is removed at the address
// that the cluster knows. When nothing with its name is left in the cluster, the machine in the inventory
// joins like any new node.

// findPreviousMachines finds the previous machines of the kube-nodes to replace.
func (r *removing) findPreviousMachines() error {
	if err := r.in.Observed.API.NodesErr; err != nil {
		return err
	}
	var problems diag.Problems
	for _, h := range r.in.Cluster.Hosts() {
		if !r.has(h.Name) {
			continue
		}
		node, m := r.in.Observed.Node(h.Name), r.in.Observed.Machines[h.Name]
		if node.Master || h.Role == inventory.RoleMaster || slices.Contains(r.in.Observed.Masters, h.Name) {
			return diag.WithFix(fmt.Errorf("%s is a master in the cluster and cannot be replaced as a kube-node: nothing was touched", h.Name),
				fmt.Sprintf("keep its kube_master block and run `drover node replace %s`; or `drover node remove %[1]s` first, and add it as a node", h.Name))
		}
		if m.Err != nil {
			return m.Err
		}
		// former means that the Node, or its leftover pods and address blocks (m.Remains), belong to a machine
		// other than the one that the inventory now lists.
		former, problem := identity.Former(h, r.in.Observed.Probes[h.Name], node, m.Remains)
		switch {
		case problem != nil:
			problems = append(problems, *problem)
		case former:
			n, err := r.previousMachine(h, m.Machine)
			if err != nil {
				return err
			}
			r.p.Leaving = append(r.p.Leaving, n)
		// The listed machine has drover's membership file and a Node: it is the current member, so nothing is
		// replaced.
		case identity.HasNote(r.in.Observed.Probes[h.Name]) && node.UID != "":
			r.p.Warnings = append(r.p.Warnings, removal.NotReplaced(h.Name, fmt.Sprintf("run `drover node remove %s` before, which drains it, and `drover node add %[1]s` then", h.Name)))
		}
	}
	r.in.Cluster.Quote(problems) // adds the inventory's source lines to the problems
	if err := problems.Err(); err != nil {
		return err
	}
	r.warnOfRemoval()
	r.warnOfPrevious()
	return r.pods.Err
}

// previousMachine describes the removal of a previous machine. drover connects to that machine only if its address
// differs from that of the new one. n.Connection then names the connection, and is otherwise empty.
func (r *removing) previousMachine(h inventory.Host, m cluster.Machine) (removal.Node, error) {
	n := removal.Node{Machine: m, Replaced: true}
	if !m.IsElsewhere(h.Address) {
		return n, nil
	}
	n.Connection = observed.PreviousName(h.Name, n.Address)
	if why := r.in.Observed.Unreachable[n.Connection]; why != nil {
		r.p.Unreachable[n.Connection] = why
	}
	return n, r.recordConnection(&n, h)
}

// warnOfPrevious warns about previous machines that are not reset.
func (r *removing) warnOfPrevious() {
	for _, n := range r.p.Leaving {
		// Skip nodes that are not replaced, machines that drover can reach and reset, and those whose Node is
		// deleted.
		if !n.Replaced || n.Reached || n.Node.UID == "" {
			continue
		}
		why := fmt.Sprintf("the new machine has its address %s", n.Address)
		if gone := r.gone[n.On()]; gone != nil { // it is unreachable, and the operator has passed --unreachable
			why = gone.Error()
		}
		r.p.Warnings = append(r.p.Warnings, fmt.Sprintf("the machine that was %s is not reset (%s): if it boots again, both machines run as the same node. Wipe its disk, or keep it off", n.Name, why))
	}
}

// previousStillRunning returns the refusal to replace a node whose previous machine still sends heartbeats.
func previousStillRunning(n removal.Node) string {
	where := "and the machine at its address is another, empty one"
	if n.Connection != "" {
		where = fmt.Sprintf("at %s, and drover cannot reach it there to reset it", n.Address)
	}
	return fmt.Sprintf("the cluster still receives heartbeats from %s, %s. Two machines must not have one name: power the previous one off, and wait until its Node is not Ready, or make it reachable", n.Name, where)
}
