package observed

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/fleet/history"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/puppet"
)

// This file locates the machines that a run removes or replaces, and probes them: it reads their state over SSH.
// The inventory may no longer list such a machine, so its address can come from the cluster or from the history of
// earlier runs. Machines that cannot be used are recorded in State.Unreachable, with the reason.

// askMachines finds the machines that leave the cluster, and connects to those that the
// inventory does not list.
func (c *collector) askMachines(ctx context.Context) {
	if c.API.NodesErr != nil || len(c.want.Leaving)+len(c.want.Replaced) == 0 {
		return
	}
	// An etcd member may have no Node.
	nodes, _ := c.API.Snapshot.Nodes(ctx)
	known := cluster.Merge(nodes, slices.DeleteFunc(slices.Clone(c.Members), func(m cluster.Machine) bool { return m.Etcd == nil }))
	for _, name := range c.want.Leaving {
		c.Machines[name] = c.leaving(ctx, name, known)
	}
	for _, name := range c.want.Replaced {
		if h, _ := c.Cluster.Host(name); h.Role == inventory.RoleNode {
			c.Machines[name] = c.replaced(ctx, h)
		}
	}
}

// leaving looks up a machine that is to be removed, and probes it if the inventory does not list it.
func (c *collector) leaving(ctx context.Context, name string, known []cluster.Machine) Lookup {
	m := Lookup{Machine: cluster.Machine{Name: name}}
	if i := slices.IndexFunc(known, func(k cluster.Machine) bool { return k.Name == name }); i >= 0 {
		m.Machine = known[i]
	}
	if h, listed := c.Cluster.Host(name); listed { // it was probed with the other hosts
		m.Master = m.Master || h.Role == inventory.RoleMaster
		return m
	}
	machineID := m.Node.Machine
	if !m.IsMember() { // the cluster does not know it either; an interrupted removal may have recorded its address
		m.Remains, m.Err = c.remains(ctx, name)
		m.Runs = c.reader.Runs(ctx)
		if was, begun := history.Unfinished(m.Runs.All, name); begun {
			m.Address, machineID = was.Address, was.ID
		}
	}
	if !m.Address.IsValid() {
		return m
	}
	if other, taken := c.Cluster.HostAt(m.Address); taken { // the address now belongs to another host
		c.Unreachable[name] = fmt.Errorf("%s: at %s, where the cluster knows it, is %s now", name, m.Address, other.Name)
		m.Address = netip.Addr{}
		return m
	}
	if snap, err := c.find(ctx, name, inventory.Host{Name: name, Address: m.Address}, kube.NodeState{Address: m.Address, Machine: machineID}); err == nil {
		c.Probes[name] = snap // for a master, this includes the state of the cluster lock
	} else {
		c.Unreachable[name] = err
	}
	return m
}

// replaced looks up a worker node that is being replaced. It connects to the old machine under
// PreviousName, unless an inventory host now has that address.
func (c *collector) replaced(ctx context.Context, h inventory.Host) Lookup {
	node := c.Node(h.Name)
	m := Lookup{Machine: cluster.Machine{Name: h.Name, Address: node.Address, Master: node.Master, Node: node}}
	snap, reached := c.Probes[h.Name]
	if !reached {
		return m
	}
	if node.UID == "" {
		m.Remains, m.Err = c.remains(ctx, h.Name)
	}
	previous, problem := identity.Former(h, snap, node, m.Remains)
	// There is no old machine to contact if the Node does not belong to a previous machine, if the new machine is not
	// empty (problem), or if both have the same address. Previous masters are handled separately.
	if !previous || problem != nil || !node.IsElsewhere(h.Address) || node.Master {
		return m
	}
	name := PreviousName(h.Name, node.Address)
	if other, taken := c.Cluster.HostAt(node.Address); taken {
		c.Unreachable[name] = fmt.Errorf("at %s is %s now", node.Address, other.Name)
		return m
	}
	if snap, err := c.find(ctx, name, h, node); err == nil {
		m.epoch = epochOf(snap)
	} else {
		c.Unreachable[name] = err
	}
	return m
}

// PreviousName returns the connection name of a machine that is being replaced by one with the same name.
func PreviousName(name string, address netip.Addr) string { return name + "@" + address.String() }

// remains reports whether a deleted Node still has Calico address blocks or pods, as after an interrupted removal.
func (c *collector) remains(ctx context.Context, name string) (bool, error) {
	blocks, err := c.API.Snapshot.Blocks(ctx)
	if err != nil || len(blocks[name]) > 0 {
		return err == nil, err
	}
	api, err := c.API.Snapshot.API(ctx)
	if err != nil {
		return false, err
	}
	pods, err := api.PodsOn(ctx, name)
	return len(pods) > 0, err
}

// find probes the machine at a node's address, using the given connection name and the inventory's default
// SSH settings, and verifies that it is still that node's machine.
func (c *collector) find(ctx context.Context, name string, h inventory.Host, node kube.NodeState) (probe.Snapshot, error) {
	snap, err := c.probeAt(ctx, name, node.Address)
	// Dead lets the command remove an unreachable machine without resetting it, so rule out a transient failure.
	if err != nil && c.want.Dead {
		c.Fleet.BeforeRetry(ctx, name)
		snap, err = c.probeAt(ctx, name, node.Address)
	}
	if err == nil {
		err = c.another(c.Cluster, h, node, snap)
	}
	return snap, err
}

func (c *collector) probeAt(ctx context.Context, name string, address netip.Addr) (probe.Snapshot, error) {
	h, err := c.Fleet.Connect(ctx, inventory.Host{Name: name, Address: address, SSH: c.Cluster.SSH})
	if err != nil {
		return probe.Snapshot{}, err
	}
	snap, err := probe.Probe(ctx, h, probe.Union(identity.Scope(), puppet.Scope(), epochScope()))
	if err == nil {
		c.Fleet.KnowAgent(name, puppet.Agent{Program: puppet.Program(snap)}) // its Puppet agent must also be disabled during the reset
	}
	return snap, err
}

// OtherMachineError means that the machine at an address identifies itself as a different host.
type OtherMachineError struct {
	Address netip.Addr
	Is      string // "kube-node-3 of the cluster …"
}

func (e *OtherMachineError) Error() string {
	return fmt.Sprintf("the machine at %s says that it is %s now", e.Address, e.Is)
}

// another returns an error if the machine at a node's address is not that node's machine, and so must not
// be reset. If an interrupted reset has deleted the membership file, the machine-id decides.
func (s *State) another(c *inventory.Cluster, h inventory.Host, node kube.NodeState, snap probe.Snapshot) error {
	match, note := identity.Expected{Cluster: c.Name, UID: s.UID, Name: h.Name, MachineID: node.Machine}.Compare(snap)
	switch {
	case match == identity.OtherCluster && note.Cluster == "":
		return &OtherMachineError{node.Address, "a host whose " + membership.Path + " names no cluster"}
	case match == identity.OtherCluster || match == identity.OtherHost:
		return &OtherMachineError{node.Address, fmt.Sprintf("%s of the cluster %q", cmp.Or(note.Host, "a host"), note.Cluster)}
	case snap.MachineID != "" && snap.MachineID == s.Probes[h.Name].MachineID:
		return fmt.Errorf("at %s is the machine that is at %s as well", node.Address, h.Address)
	case match != identity.Same:
		return fmt.Errorf("the machine at %s belongs to no cluster, and is another than the cluster knows there", node.Address)
	}
	return nil
}

// Another returns an error if h, a host to remove, is not the cluster member of the same name: it
// has no membership file, and either another machine-id or the member runs elsewhere. Such a machine is not reset,
// and its state does not describe the member.
func (s *State) Another(h inventory.Host) error {
	m := s.Machines[h.Name]
	if !m.IsMember() {
		return nil
	}
	snap := s.Probes[m.Name]
	match, _ := identity.Expected{MachineID: m.Node.Machine}.Compare(snap)
	wipedCopy := match == identity.Same && m.Node.KubeletAlive && m.IsElsewhere(h.Address)
	if match != identity.OtherMachine && !wipedCopy {
		return nil
	}
	return fmt.Errorf("the machine at %s belongs to no cluster, and is another than %s, which the cluster knows at %s",
		h.Address, m.Name, m.Address)
}
