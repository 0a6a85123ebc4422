package removal

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/steps/etcdmembers"
	"github.com/droverctl/drover/provision/internal/core/steps/reset"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// Node is a machine to remove, with what decides the steps of its removal.
type Node struct {
	// Machine has the address at which it is removed. Its Etcd must come from a member list that the quorum confirms.
	cluster.Machine
	Reached bool       // drover can use it over SSH; if not, it is not reset
	Listed  bool       // the inventory still lists it
	Made    reset.Host // the units and files to uninstall; set only if Reached
	// Replaced means that a new machine takes over its name. Connection is then the name of drover's SSH connection
	// to the old one, as NAME@ADDRESS. It is empty if that address is unknown or is now the new machine's.
	Replaced   bool
	Connection string
	// Ended means that an earlier run has already deleted the Node object, so nothing is left to do on the
	// host.
	Ended bool
}

// On returns the name of the SSH connection to the machine that is removed. For a replaced machine that is not the
// node's name, which already refers to the new machine.
func (n Node) On() string {
	if n.Replaced {
		return n.Connection
	}
	return n.Name
}

// LeavesAddress reports whether the node's IP address is unused after the removal. It is false if a replacement machine
// may have the same address.
func (n Node) LeavesAddress() bool { return !n.Replaced || n.Connection != "" }

// deletionID returns the ID of the step that deletes the Node.
func (n Node) deletionID() plan.ID {
	if n.Replaced { // a new Node with this name follows
		return FormerNodeID(n.Name)
	}
	return id("node", n.Name)
}

// isNode reports whether an existing Node is the one to remove.
func (n Node) isNode(state kube.NodeState) bool {
	return state.Exists() && (!n.Replaced || n.Owns(state))
}

// Inputs are the inputs of a removal.
type Inputs struct {
	Nodes []Node
	Drain Drain
	// Readable are the BIG-IPs whose routes drover can read.
	Readable []inventory.BigIP
	Services netip.Prefix // the cluster's Service CIDR
	// Blind means that there are BIG-IPs whose routes drover cannot read. It then waits a fixed time for them to drop
	// their routes through a node.
	Blind bool
	// Host returns the connection to a host, or nil.
	Host func(name string) host.Reader
	// Wiped is called after a host is reset. It deletes the files of drover's cluster lock on that host, or
	// defers that to the end of the run if the lock is currently held there.
	Wiped func(ctx context.Context, name string) error
	// Lists are the IDs of the changes that drop the removed masters from the API load balancers of the
	// remaining hosts.
	Lists []plan.ID
	Now   func() time.Time
}

// Steps holds the resources of a removal, and IDs for other resources to depend on. After Drained (all nodes
// are drained), BIG-IPs remove the BGP neighbors. After Gone (Nodes and address blocks are deleted), their
// routes are checked. After Emptied (the masters are drained), API load balancers drop those masters.
type Steps struct {
	Resources              []resource.Resource
	Drained, Gone, Emptied []plan.ID
	// Former holds the machines that are being replaced, by node name.
	Former map[string]cluster.Machine
}

// Of returns the steps that remove nodes. Each node is cordoned, stops announcing Service addresses and is drained.
// Then its host is reset and its Node deleted. Masters are removed one after the other, in order. forgotten are the
// steps that remove the nodes from the BIG-IPs' BGP neighbors; the hosts are reset after them.
func Of(in Inputs, forgotten []plan.ID) Steps {
	s := Steps{Former: map[string]cluster.Machine{}}
	add := func(r resource.Resource) plan.ID {
		s.Resources = append(s.Resources, r)
		return r.Item().ID
	}
	var begin, before []plan.ID // the first etcd snapshot, and the removal of the previous master
	for _, n := range in.Nodes {
		if n.Etcd != nil && len(begin) == 0 {
			begin = []plan.ID{add(in.Snapshot(n))}
		}
	}
	for _, n := range in.Nodes {
		var first []plan.ID
		if n.Master {
			first = begin
		}
		drained := in.outOfService(n, add, first)
		s.Drained = append(s.Drained, drained)
		needs := append([]plan.ID{drained}, forgotten...)
		if n.Master {
			s.Emptied = append(s.Emptied, drained)
			needs = slices.Concat(needs, in.Lists, before)
			if id := etcdmembers.SnapshotID(n.Name); n.Etcd != nil && !slices.Contains(begin, id) {
				needs = append(needs, add(in.Snapshot(n, before...)))
			}
			if n.Reached {
				check := func(ctx context.Context, w resource.Env) error { return in.checkRedundancy(ctx, w, n) }
				needs = append(needs, add(checkedBefore(in.ControlPlaneStopped(n, needs...), check)))
			}
			needs = in.LeaveEtcd(n, "there", add, needs)
		}
		if n.Reached {
			check := func(ctx context.Context, w resource.Env) error { return requireDrained(ctx, w.Cluster, n.Name) }
			host := in.ResetHost(n, needs...)
			host.Step = checkedBefore(host.Step, check)
			needs = append(needs, add(host))
		}
		gone := add(NodeDeleted(n, needs...))
		free := add(blocksGone(n.Name, gone))
		s.Gone = append(s.Gone, gone, free)
		if n.Replaced {
			s.Former[n.Name] = n.Machine
		}
		if n.Master {
			before = []plan.ID{gone}
		}
	}
	return s
}

// outOfService adds the steps that cordon a node, stop its BGP announcements of Service addresses, wait for the BIG-IPs
// to drop those routes, and drain it. It returns the ID of the drain.
func (in Inputs) outOfService(n Node, add func(resource.Resource) plan.ID, needs []plan.ID) (drained plan.ID) {
	cordoned := add(cordonToRemove(n.Name, needs...))
	unserving := []plan.ID{add(Exclude(n.Name, in.Blind, cordoned))}
	for _, f5 := range in.Readable {
		if n.Address.IsValid() {
			unserving = append(unserving, add(in.routesWithdrawn(n, f5, unserving[0])))
		}
	}
	how := in.Drain
	// Settle waits until the evicted pods are ready elsewhere. Skip that for a replaced machine that is unreachable:
	// there may be no room for its pods until the new machine has joined.
	how.Settle = how.Settle && (!n.Replaced || n.Reached)
	drain := Drained(n.Name, n.checkMachine, how, append(unserving, cordoned)...)
	if n.Master { // the next step removes it from all load balancers
		drain = in.checkRedundancyAfter(drain, n)
	}
	return add(drain)
}

// withdrawLimit is how long BIG-IPs may still have routes after the node stopped announcing them.
const withdrawLimit = 2 * time.Minute

// routesWithdrawn waits until a BIG-IP has no service route through the node.
func (in Inputs) routesWithdrawn(n Node, f5 inventory.BigIP, needs ...plan.ID) resource.Step {
	state := func(text string) (string, error) {
		routes, err := bgp.ParseRoutes(text)
		if err != nil {
			return "", err
		}
		var by []string
		for _, r := range routes {
			if in.Services.Overlaps(r.Prefix) && r.Prefix.Bits() >= in.Services.Bits() && slices.Contains(r.NextHops, n.Address) {
				by = append(by, r.Prefix.String())
			}
		}
		if len(by) > 0 {
			return "by way of it still: " + strings.Join(by, ", "), nil
		}
		return "none by way of it", nil
	}
	return resource.Step{
		ID: plan.NewID(f5.Name, "withdrawn", n.Name), Needs: needs, Condition: true, OnlyWaits: true,
		Want: plan.State{"service routes": "none by way of it"},
		ReadState: func(_ context.Context, seen resource.Observation) (plan.State, error) {
			text, err := state(seen.Hosts[f5.Name].Texts[probe.Routes])
			if err != nil {
				return nil, err
			}
			return plan.State{"service routes": text}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			shell, err := w.Host(f5.Name)
			if err != nil {
				return err
			}
			return wait.For(ctx, wait.Condition{
				What: fmt.Sprintf("%s to have no service route by way of %s", f5.Name, n.Name), Limit: withdrawLimit, Every: time.Second,
				Check: func(ctx context.Context) error {
					snap, err := probe.RoutingShell(ctx, shell)
					if err != nil {
						return err
					}
					text, err := state(snap.Texts[probe.Routes])
					if err == nil && text != "none by way of it" {
						err = errors.New(text)
					}
					return err
				},
			}, w.Waiting)
		},
	}
}

// HostReset is the step that resets a host. It verifies its own result.
type HostReset struct{ resource.Step }

// VerifiedByApply marks the step as one whose result need not be read from the host again after it has run.
func (HostReset) VerifiedByApply() {}

// ResetHost returns the step that uninstalls drover's components from the host and deletes the cluster lock's
// files there. It precedes the deletion of the Node. If the lock is held on this master, the files stay until
// the lock is released. Until then the step is observed as pending, so that the next run finishes the removal
// if this one is killed.
func (in Inputs) ResetHost(n Node, needs ...plan.ID) HostReset {
	return HostReset{resource.Step{
		ID: ResetID(n.On()), Needs: needs, Want: nil,
		ReadState: func(ctx context.Context, _ resource.Observation) (plan.State, error) {
			h := in.Host(n.On())
			if h == nil {
				return nil, fmt.Errorf("no connection to %s", n.On())
			}
			traces, _, err := n.Made.Look(ctx, h)
			return reset.State(traces), err
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			h, err := w.Host(n.On())
			if err != nil {
				return err
			}
			unseen, err := n.Made.Wipe(ctx, h)
			if err != nil {
				return err
			}
			if len(unseen) > 0 {
				w.AddNote(fmt.Sprintf("not verified: %s has no %s, so drover could not look for all of Calico's rules and sets: any that are left stay until it reboots",
					n.On(), strings.Join(unseen, ", ")))
			}
			return in.Wiped(ctx, n.On())
		},
	}}
}

// ResetID returns the ID of the reset of a host.
func ResetID(host string) plan.ID { return plan.NewID(host, "reset", "drover") }

// checkedBefore makes a step check something before it changes anything.
func checkedBefore(s resource.Step, check func(context.Context, resource.Env) error) resource.Step {
	perform := s.Perform
	s.Perform = func(ctx context.Context, w resource.Env, c plan.Change) error {
		if err := check(ctx, w); err != nil {
			return err
		}
		return perform(ctx, w, c)
	}
	return s
}

// NodeDeleted deletes the Node, which also deletes Calico's data about it, and the remaining pods of
// the node: there is no kubelet to terminate them.
func NodeDeleted(n Node, needs ...plan.ID) resource.Step {
	name := n.Name
	return resource.Step{
		ID: n.deletionID(), Needs: needs, Want: nil,
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			state, err := seen.Cluster.NodeState(ctx, name)
			if err != nil {
				return nil, err
			}
			if state.Exists() && !n.isNode(state) { // it is the Node of the new machine
				return nil, nil
			}
			api, err := seen.Cluster.API(ctx)
			if err != nil {
				return nil, err
			}
			left, err := api.PodsOn(ctx, name)
			switch {
			case err != nil:
				return nil, err
			case state.Exists():
				return plan.State{"Node": "there"}, nil
			case len(left) > 0:
				return plan.State{"pods": "left behind"}, nil
			}
			return nil, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			api, err := w.Cluster.API(ctx)
			if err != nil {
				return err
			}
			if err := requireNodeDown(ctx, w, n); err != nil {
				return err
			}
			if err := deleteNode(ctx, w.Cluster, name, n.Master); err != nil {
				return err
			}
			return wait.For(ctx, wait.Condition{
				What: "Node " + name + " and its pods to be gone", Limit: 2 * time.Minute, Every: 300 * time.Millisecond, Obstacle: w.NoWrites,
				Check: func(ctx context.Context) error {
					state, err := w.Cluster.NodeState(ctx, name)
					if err != nil {
						return err
					}
					switch {
					case state.Exists() && state.Finalizers != "":
						return fmt.Errorf("the Node is being deleted, but its finalizers block that: %s; `kubectl edit node %s` removes those whose controller is gone", state.Finalizers, name)
					case state.Exists():
						return errors.New("the Node still exists")
					}
					return api.DeletePodsOf(ctx, name)
				},
			}, w.Waiting)
		},
	}
}

// requireNodeDown checks, just before its Node is deleted, that a node whose machine was not reset has not
// resumed its heartbeats. A running kubelet would keep its pods, and if another machine takes over the
// name, both would report as the same node.
func requireNodeDown(ctx context.Context, w resource.Env, n Node) error {
	if n.Reached {
		return nil
	}
	state, err := w.Cluster.NodeState(ctx, n.Name)
	switch {
	case err != nil || !n.isNode(state) || !state.KubeletAlive:
	case !n.Replaced:
		err = fmt.Errorf("%s sends heartbeats again, but its host was not reset, so its Node was not deleted. Make the host reachable or power it off, then run the same command again", n.Name)
	default:
		err = fmt.Errorf("%s sends heartbeats again from its previous machine: power that machine off, or reset it", n.Name)
	}
	return err
}
