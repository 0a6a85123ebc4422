package remove

import (
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/kube"
	"github.com/droverctl/drover/provision/internal/observed"
	"github.com/droverctl/drover/provision/internal/removal"
)

// A kube-node is replaced by what removes one and what adds one: the machine before is
// removed, under its name but wherever it is, and what the inventory has under that
// name joins as any new node does, from when nothing of the name is in the cluster.

// meetFormer finds the machines that kube-nodes were whose place others are to take.
func (r *removing) meetFormer() error {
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
			return fmt.Errorf("%s is a master to the cluster: nothing was touched", h.Name)
		}
		if m.Err != nil {
			return m.Err
		}
		former, problem := identity.Former(h, r.in.Observed.Probes[h.Name], node, m.Remains)
		switch {
		case problem != nil:
			problems = append(problems, *problem)
		case former:
			n, err := r.toSucceed(h, node)
			if err != nil {
				return err
			}
			r.p.Leaving = append(r.p.Leaving, n)
		case identity.HasNote(r.in.Observed.Probes[h.Name]) && node.UID != "":
			r.p.Warnings = append(r.p.Warnings, removal.NotReplaced(h.Name, fmt.Sprintf("run `drover node remove %s` before, which drains it, and `drover node add %[1]s` then", h.Name)))
		}
	}
	r.in.Cluster.Quote(problems)
	if err := problems.Err(); err != nil {
		return err
	}
	r.warnOfRemoval()
	r.warnOfFormer()
	return r.in.Observed.API.LoadErr
}

// toSucceed is the removal of what a machine was whose place another takes. Where the
// cluster knows it at that one's address it is not looked for: another is there.
func (r *removing) toSucceed(h inventory.Host, node kube.NodeState) (removal.Node, error) {
	n := removal.Node{Name: h.Name, Address: node.Address, Former: &removal.Former{UID: node.UID}}
	if !identity.NodeElsewhere(node, h.Address) {
		return n, nil
	}
	n.Former.Machine = observed.PreviousName(h.Name, n.Address)
	if why := r.in.Observed.Unreachable[n.Former.Machine]; why != nil {
		r.p.Away[n.Former.Machine] = why
	}
	return n, r.reached(&n, h)
}

// warnOfFormer tells of machines whose place others take, and that are not reset.
func (r *removing) warnOfFormer() {
	for _, n := range r.p.Leaving {
		if n.Former == nil || n.Reached || n.Former.UID == "" {
			continue
		}
		why := fmt.Sprintf("another is at %s", n.Address)
		if gone := r.gone[n.On()]; gone != nil {
			why = gone.Error()
		}
		r.p.Warnings = append(r.p.Warnings, fmt.Sprintf("the machine that was %s is not reset (%s): see that it does not come back with its disk, as its kubelet would speak for the new one", n.Name, why))
	}
}

// spoken is why a node is not replaced that somebody still speaks for.
func spoken(n removal.Node) string {
	where := "and the machine at its address is another, empty one"
	if n.Former.Machine != "" {
		where = fmt.Sprintf("at %s, and drover cannot reach it there to reset it", n.Address)
	}
	return fmt.Sprintf("the cluster still hears of %s, %s. Two machines must not have one name: power the one before off, and wait until its Node is not Ready, or make it reachable", n.Name, where)
}
