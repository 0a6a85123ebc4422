package remove

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/lbservices"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/internal/core/steps/reset"
	"github.com/droverctl/drover/provision/internal/fleet/history"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/plan"
)

// This file has the operations that remove or replace machines, and turns what was observed into their steps.

// Options say which machines leave the cluster, and how.
type Options struct {
	Names []string
	Drain operation.DrainOptions
	// Unreachable permits removing nodes whose hosts cannot be reached. WithoutRoom permits removing nodes
	// whose pods do not fit elsewhere.
	Unreachable, WithoutRoom bool
}

// Operation removes nodes and masters, and does nothing else.
type Operation struct{ Options }

// Prune removes nodes and masters, and applies the inventory to the other hosts.
type Prune struct{ Options }

// Replace replaces the machines of kube-nodes with new, empty ones.
type Replace struct {
	Options
	// InWaves accepts nodes whose pods do not all fit elsewhere at once. The caller then only displays this
	// plan, and replaces the nodes in successive groups (waves) that do fit.
	InWaves bool
}

// ReplaceMaster replaces the machine of a master with a new, empty one, and applies the inventory to the
// other hosts.
type ReplaceMaster struct{ Name string }

func (o Options) has(name string) bool { return slices.Contains(o.Names, name) }

// Plan returns the proposal of a removal.
func (p planner) Plan(in operation.Input) (*operation.Proposal, error) {
	r := newRemoving(in, p)
	return r.p, p.plan(r)
}

// remove proposes the removal steps, and the load balancers and BGP peerings without the machines.
func (r *removing) remove() error {
	r.staying = r.remainingMembers()
	if err := r.find(); err != nil {
		return err
	}
	r.p.Problems = r.disruption(func([]string) diag.Problems { return r.noRoom(r.Names) })
	steps := r.steps()
	if r.changesAllBalancers(r.in.Cluster, r.in.Observed) {
		// Render the load balancers of the remaining hosts that can be reached.
		d := r.in.Desired
		d.Cluster, d.Unreachable = r.staying, func(name string) bool { return r.in.Unreachable[name] != nil }
		lists, err := desired.Balancers(d)
		if err != nil {
			return err
		}
		r.p.Add(lists...)
	}
	r.p.Add(desired.Peerings(r.in.Desired)...)
	r.add(steps)
	return nil
}

// prune proposes the removal steps, and the wanted state of the other hosts.
func (r *removing) prune() error {
	if err := r.find(); err != nil {
		return err
	}
	r.p.Problems = r.disruption(func([]string) diag.Problems { return r.noRoom(r.Names) })
	return r.withInventory(r.steps())
}

// replace proposes the removal of the previous machines, and the wanted state of the new ones.
func (o Replace) replace(r *removing) error {
	if err := r.findPreviousMachines(); err != nil {
		return err
	}
	r.p.Waves = r.waves()
	r.p.Problems = r.disruption(func(alive []string) diag.Problems {
		if len(alive) == 0 || o.InWaves && len(r.p.Waves) > 1 { // dead nodes run no pods, and each wave fits
			return nil
		}
		return r.noRoom(alive)
	})
	return r.withInventory(r.steps())
}

// Plan returns the wanted state of all hosts. The steps by which a master joins etcd include the removal
// of its previous machine: see removal.PreviousMaster.
func (ReplaceMaster) Plan(in operation.Input) (*operation.Proposal, error) {
	wanted, err := in.Desired.All()
	return &operation.Proposal{Wanted: wanted}, err
}

// removing builds the proposal for a removal.
type removing struct {
	planner
	in      operation.Input
	p       *operation.Proposal // the result; p.Leaving lists the nodes to remove
	staying *inventory.Cluster  // the hosts whose API load balancers may change
	gone    map[string]error    // connection errors of the hosts that are removed with --unreachable
}

func newRemoving(in operation.Input, p planner) *removing {
	checks := []operation.Check{operation.Capacity{WithoutRoom: p.WithoutRoom}, operation.Preflight{}}
	return &removing{
		planner: p, in: in, p: &operation.Proposal{Unreachable: maps.Clone(in.Unreachable), Checks: checks},
		staying: in.Desired.Cluster, gone: map[string]error{},
	}
}

// find looks up the machines to remove in the inventory and the cluster, and adds them to the proposal.
func (r *removing) find() error {
	if err := r.in.Observed.API.NodesErr; err != nil {
		return err
	}
	for _, name := range r.Names {
		n, err := r.toRemove(name)
		if err != nil {
			return err
		}
		r.p.Leaving = append(r.p.Leaving, n)
	}
	if err := r.checkMasters(); err != nil {
		return err
	}
	r.warnOfRemoval()
	return r.pods.Err
}

// steps returns the removal steps, and tells r.in.Desired which masters leave and which machines are replaced.
func (r *removing) steps() removal.Steps {
	r.p.Goals = r.goals()
	steps := r.removal()
	r.in.Desired.Former, r.in.Desired.Leaving = steps.Former, r.leavingMasters()
	return steps
}

// add adds the steps to the proposal, and has what it holds already wait for them. A BIG-IP drops a neighbor after the
// node is drained, and its routes are checked after the node is gone. A load balancer drops a master after its pods.
func (r *removing) add(steps removal.Steps) {
	earlier := map[plan.ID][]plan.ID{}
	for _, f5 := range r.in.Cluster.BigIPs {
		earlier[desired.NeighborsID(f5.Name)], earlier[desired.SessionsID(f5.Name)] = steps.Drained, steps.Gone
	}
	for _, h := range r.in.Cluster.Hosts() {
		for _, file := range desired.BalancerFiles(h.Name) {
			earlier[file] = steps.Emptied
		}
	}
	r.p.After(earlier)
	r.p.Add(steps.Resources...)
}

// withInventory proposes the steps together with the wanted state of the inventory.
func (r *removing) withInventory(steps removal.Steps) (err error) {
	r.p.Wanted, err = r.in.Desired.All()
	r.add(steps)
	return err
}

// toRemove describes one node to remove.
func (r *removing) toRemove(name string) (removal.Node, error) {
	m := r.in.Observed.Machines[name]
	h, listed := r.hostOf(m.Machine)
	if !listed && !m.IsMember() {
		return r.resumeRemoval(m, h)
	}
	n := removal.Node{Machine: m.Machine, Listed: listed}
	n.Address = h.Address
	if why := r.in.Observed.Unreachable[name]; why != nil && !listed {
		if other := (*observed.OtherMachineError)(nil); errors.As(why, &other) {
			return n, fmt.Errorf("the machine at %s says that it is %s, and not %s: name %[3]s in the inventory, with its address, to remove it", other.Address, other.Is, name)
		}
		r.p.Unreachable[name] = why
	}
	// If a different machine now has the inventory's address, it must not be reset. The node counts as unreachable.
	if why := r.in.Observed.Another(h); why != nil && listed {
		r.p.Unreachable[name], n.Address = why, m.Address
	}
	if !n.Address.IsValid() && r.p.Unreachable[name] == nil {
		r.p.Unreachable[name] = unknownAddress(name)
	}
	return n, r.recordConnection(&n, h)
}

// hostOf returns the inventory's entry for a machine, or one with the inventory's defaults if it is not listed. It
// is a master if the cluster says so.
func (r *removing) hostOf(m cluster.Machine) (h inventory.Host, listed bool) {
	c := r.in.Cluster
	if h, listed = c.Host(m.Name); !listed {
		h = inventory.Host{Role: inventory.RoleNode, Name: m.Name, Address: m.Address, SSH: c.SSH, Kubelet: c.Kubelet}
	}
	if m.Master {
		h.Role = inventory.RoleMaster
	}
	return h, listed
}

func unknownAddress(name string) error {
	return fmt.Errorf("%s: neither the inventory nor the cluster knows its address: write its block into the inventory, and run `drover node remove %[1]s` again", name)
}

// recordConnection records whether the machine of a node is connected and, if so, what drover may have installed
// there.
func (r *removing) recordConnection(n *removal.Node, h inventory.Host) (err error) {
	machine := n.On()
	n.Reached = r.p.Unreachable[machine] == nil
	if n.Reached {
		n.Made, err = r.installedOn(h)
	} else if r.Unreachable {
		r.gone[machine] = r.p.Unreachable[machine]
		delete(r.p.Unreachable, machine) // expected with --unreachable, so not an error
	}
	return err
}

// installedOn returns what drover may have installed on a host. It renders the resources for an inventory that has
// only this host and, for a worker, the masters.
func (r *removing) installedOn(h inventory.Host) (reset.Host, error) {
	c := r.in.Cluster.Without(func(o inventory.Host) bool { return o.Role == inventory.RoleNode || h.Role == inventory.RoleMaster })
	if h.Role == inventory.RoleMaster { // h need not be in the inventory
		c.KubeMasters = append(c.KubeMasters, h)
	} else { // the files of a node name the masters
		c.KubeNodes = append(c.KubeNodes, h)
	}
	rs, err := desired.Installed(desired.Inputs{
		Cluster: c, Bundle: r.in.Desired.Bundle, Now: r.in.Desired.Now, Unreachable: func(name string) bool { return name != h.Name },
	})
	return reset.Of(h.Name, rs, c), err
}

// warnOfRemoval warns about what the operator has to do by hand.
func (r *removing) warnOfRemoval() {
	for _, n := range r.p.Leaving {
		if why := r.gone[n.Name]; why != nil && !n.Replaced {
			r.p.Warnings = append(r.p.Warnings, fmt.Sprintf("%s is removed without being reset, so what drover made stays on its disk (%v); it cannot rejoin by itself, because its kubelet creates no Node%s. If another machine joins under that name, both would run as the same node. `drover reset %s` cleans it",
				n.Name, why, map[bool]string{true: " and etcd rejects its removed member"}[n.Master], n.Name), keptCredentials(n, r.in.Cluster.Kubernetes, r.in.Desired.Now))
		}
		if n.Etcd != nil && r.in.Cluster.API.Endpoint != "" && n.Address.IsValid() {
			r.p.Warnings = append(r.p.Warnings, fmt.Sprintf("remove %[2]s (%[3]s) from the load balancer %[1]s", r.in.Cluster.API.Endpoint,
				netip.AddrPortFrom(n.Address, uint16(r.in.Cluster.API.Port)), n.Name)) //nolint:gosec // a validated port
		}
		for _, f5 := range r.in.Cluster.BigIPs {
			if f5.Manage == inventory.ManageManual && n.Address.IsValid() && f5.Near(n.Address) && n.LeavesAddress() {
				r.p.Warnings = append(r.p.Warnings, fmt.Sprintf("%s is configured manually. After %s is removed, enter: router bgp %d, no neighbor %s peer-group %s",
					f5.Name, n.Name, f5.ASNumber, n.Address, bgp.New(r.in.Cluster, f5).Group()))
			}
		}
	}
}

// keptCredentials says what a machine that is not reset can still do. Its certificate cannot be read, and may be
// from before certificate_lifetime was shortened, so the date is the latest possible one.
func keptCredentials(n removal.Node, kubernetes string, now func() time.Time) string {
	if n.Master {
		return n.Name + " keeps the keys of the cluster's CAs, with which anybody can become an administrator: wipe its disk. See `drover help access`"
	}
	token := ""
	if !manifests.HasMutatingPolicies(kubernetes) {
		token = " Its token for Calico can still write, for up to 24 hours."
	}
	return fmt.Sprintf("%s keeps its kubelet's certificate, which ends on %s at the latest. With it, it can neither renew nor write, but can read Nodes, Services and their endpoints.%s See `drover help access`",
		n.Name, now().Add(pki.LeafValidity).UTC().Format(time.DateOnly), token)
}

// removal builds the steps that remove the nodes.
func (r *removing) removal() removal.Steps {
	in := r.in.Removal
	in.Nodes, in.Drain, in.Services, in.Lists = r.p.Leaving, r.Drain, r.in.Cluster.ServiceCIDR, r.balancerIDs()
	in.Drain.Balanced = lbservices.Devices(r.in.Cluster)
	// drover reads routes only from BIG-IPs that it manages over SSH and can reach. Blind means that there are
	// others. forgotten lists the steps that remove the nodes as BGP neighbors from the readable ones.
	var forgotten []plan.ID
	for _, f5 := range r.in.Cluster.BigIPs {
		readable := f5.Manage == inventory.ManageSSH && r.p.Unreachable[f5.Name] == nil
		in.Blind = in.Blind || !readable
		if readable {
			in.Readable = append(in.Readable, f5)
			forgotten = append(forgotten, desired.NeighborsID(f5.Name))
		}
	}
	return removal.Of(in, forgotten)
}

// goals returns the nodes to remove, each with the steps (Takes) after whose start it cannot return to service.
func (r *removing) goals() []removal.Leaving {
	var all []removal.Leaving
	for _, n := range r.p.Leaving {
		one := n.Leaving(r.Drain.IfStuck)
		for _, f5 := range r.in.Cluster.BigIPs { // without the BGP neighbor, there is no route to the node's pods
			one.Takes = append(one.Takes, desired.NeighborsID(f5.Name))
		}
		if n.Master { // likewise for its API server, once the load balancers have dropped it
			one.Takes = append(one.Takes, r.balancerIDs()...)
		}
		all = append(all, one)
	}
	return all
}

// The Node object is the cluster's last record of a host's address. If a run is killed after deleting it,
// the next run finds the removal by leftover pods and address blocks, and in the history on the masters.
// The host is reset by then; only a master may still have the files of the lock.

// resumeRemoval describes the unfinished removal of a node that is neither in the inventory nor in the cluster.
// m.Remains means that pods or Calico address blocks of the node are left. The result has Ended set if an earlier
// run of drover has deleted the Node.
func (r *removing) resumeRemoval(m observed.Lookup, h inventory.Host) (removal.Node, error) {
	n := removal.Node{Machine: cluster.Machine{Name: m.Name}, Ended: true}
	runs := m.Runs
	_, begun := history.Unfinished(runs.All, m.Name)
	switch {
	case m.Err != nil:
		return n, m.Err
	case m.Remains && runs.Err != nil: // without the history, it is unknown whether its host was reset
		return n, runs.Err
	case m.Remains && !begun: // its Node was not deleted by drover
		n.Ended = false
		r.p.Unreachable[m.Name] = unknownAddress(m.Name)
		return n, r.recordConnection(&n, h)
	case !begun:
		return n, errors.Join(fmt.Errorf("neither the inventory nor the cluster has a node %q, so there is nothing to remove: the cluster has %s", m.Name, r.in.Observed.NodeNames()), runs.Err)
	}
	why := r.in.Observed.Unreachable[m.Name]
	if why == nil && !m.Address.IsValid() {
		why = errors.New("its address is unknown")
	}
	if why != nil {
		r.p.Warnings = append(r.p.Warnings, fmt.Sprintf("%s has no Node any more, and its machine was not checked (%v). If an earlier run has not reset it, add it to the inventory with its address and run `drover reset %[1]s`", m.Name, why))
		return n, nil
	}
	n.Address = m.Address
	return n, r.recordConnection(&n, h)
}
