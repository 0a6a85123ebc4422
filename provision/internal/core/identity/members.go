package identity

import (
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// Unlisted returns the orphans: cluster members that are not in the inventory. drover leaves them in the cluster,
// because an accidentally omitted inventory file must not remove hosts.
func Unlisted(c *inventory.Cluster, members []cluster.Machine) []cluster.Machine {
	return slices.DeleteFunc(slices.Clone(members), func(m cluster.Machine) bool {
		_, named := c.Host(m.Name)
		return named
	})
}

// Replaced returns an error if a host of the inventory has the name of a cluster member but appears to be
// another machine, judging by its address and data. meant reports whether the operator asked to replace or
// remove a host; in that case an empty machine is accepted.
func Replaced(c *inventory.Cluster, seen map[string]probe.Snapshot, members []cluster.Machine, meant func(name string) bool) error {
	var problems diag.Problems
	byName := map[string]cluster.Machine{}
	for _, m := range slices.Backward(members) { // of duplicates, the first counts
		byName[m.Name] = m
	}
	for _, h := range c.Hosts() {
		m, known := byName[h.Name]
		if !known {
			continue
		}
		snap, reached := seen[h.Name]
		if meant(h.Name) && (!reached || empty(snap)) { // the replace or remove command reports unreachable hosts
			continue
		}
		if p := replaced(h, snap, reached, m); p != nil {
			p.Code, p.Host, p.At = machineReplaced, h.Name, h.Where.At("address").Ptr()
			problems = append(problems, *p)
		}
	}
	c.Quote(problems)
	return problems.Err()
}

// empty reports whether a machine has neither etcd data nor a note, the membership file written when it joins.
func empty(snap probe.Snapshot) bool {
	noted := HasNote(snap)
	data := HasEtcdData(snap)
	return !noted && !data
}

// replaced returns a problem if the machine at h's address may not be m, the cluster member with h's name, or if m
// is an etcd member whose address has changed. snap is the machine's state, and is empty unless reached is set.
func replaced(h inventory.Host, snap probe.Snapshot, reached bool, m cluster.Machine) *diag.Problem {
	noted := HasNote(snap)
	data := HasEtcdData(snap)
	moved := m.Address.IsValid() && m.Address != h.Address
	back := fmt.Sprintf("set its address back to %s; to put another machine in its place, use `drover node replace %s`", m.Address, h.Name)
	switch {
	case moved && !reached:
		return &diag.Problem{
			Summary: fmt.Sprintf("the cluster knows %s at %s, and the inventory has it at %s", h.Name, m.Address, h.Address),
			Detail:  "The machine there could not be reached, so it is not known whether it is the same.",
			Fix:     back,
		}
	case moved && !noted:
		return &diag.Problem{
			Summary: fmt.Sprintf("the machine at %s is not the %s that the cluster knows, which is at %s", h.Address, h.Name, m.Address),
			Detail:  "It belongs to no cluster, and a member's name does not make it one.",
			Fix:     back,
		}
	case moved && m.Etcd != nil:
		return &diag.Problem{
			Summary: fmt.Sprintf("etcd knows %s at %s, and the inventory has it at %s", h.Name, m.Address, h.Address),
			Detail:  "drover cannot move a master to another address: etcd's members find each other by it.",
			Fix: fmt.Sprintf("give it the address %s again, also in the inventory; or, while the other masters have a quorum, "+
				"`drover reset %s`, then `drover node replace %[2]s`", m.Address, h.Name),
		}
	// Both must be missing: an interrupted bootstrap leaves etcd data, but no membership file yet.
	case reached && !noted && !data && m.Etcd != nil:
		return emptyMemberProblem(h)
	}
	return nil
}

// machineReplaced is the diagnostic code for a machine that has a member's name but is not that member.
const machineReplaced = "machine-replaced"

// emptyMemberProblem returns the problem of an empty machine that has the name of an etcd member.
func emptyMemberProblem(h inventory.Host) *diag.Problem {
	return &diag.Problem{
		Summary: fmt.Sprintf("%s belongs to no cluster, but etcd has a member of that name", h.Name),
		Detail:  "It is another machine, or lost its disk. If its etcd started under that name, it would lack writes that the member has acknowledged.",
		Fix:     fmt.Sprintf("to let it take the member's place, use `drover node replace %s`; if it is not the machine you mean, correct its address", h.Name),
	}
}
