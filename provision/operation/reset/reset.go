package reset

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/checks/preflight"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/internal/core/steps/reset"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/plan"
)

// Operation implements `drover reset`: it uninstalls drover's components from the given hosts, or from all
// hosts, which destroys the cluster. A full reset needs neither a working API server nor etcd.
type Operation struct {
	Hosts         []string // empty means all hosts
	WithBackups   bool     // also delete etcd snapshots and the API audit log
	WithWorkloads bool     // reset the hosts even if workloads run on them
}

// Select returns all hosts, because all are needed to identify the cluster. Only those that it wipes are changed.
func (o Operation) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	s := observed.Selection{Hosts: observed.AllHosts(c), Wiped: o.Hosts, SkipUnreachable: true}
	if len(s.Wiped) == 0 {
		s.Wiped = inventory.Names(c.Hosts())
	}
	return s
}

// Assess takes the cluster in any state.
func (Operation) Assess(r assess.Request) (assess.Result, error) { return assess.AsItIs(r) }

// Plan returns the steps. Nodes are reset first, while the API is available, and then masters. If the
// cluster remains, masters are reset one after the other, because etcd changes by one member at a time.
// The BIG-IPs lose the cluster's virtual servers first, and its BGP neighbors last.
func (o planner) Plan(in operation.Input) (*operation.Proposal, error) {
	r := &resetting{planner: o, in: in, p: &operation.Proposal{Checks: operation.NoChecks()}, all: o.Select(in.Cluster, nil).WipesAll(in.Cluster)}
	if err := r.find(); err != nil {
		return r.p, err
	}
	r.p.Problems = r.workloads()
	etcd, err := r.remainingEtcd()
	if err != nil {
		return r.p, err
	}
	emptied := r.removeServices()
	var done []plan.ID
	for _, n := range r.copies {
		r.reset(n, "", nil)
	}
	for _, n := range r.nodes {
		done = append(done, r.reset(n, "", emptied))
	}
	before := slices.Concat(emptied, done)
	for _, n := range r.masters {
		last := r.reset(n, etcd, before)
		if done = append(done, last); !r.all {
			before = []plan.ID{last}
		}
	}
	if r.all && len(done) > 0 { // if no host was reached, the cluster may still be serving
		r.forgetNeighbors(done)
	}
	return r.p, nil
}

// resetting builds the proposal for a reset.
type resetting struct {
	planner
	in             operation.Input
	p              *operation.Proposal
	all            bool // the whole cluster is reset
	nodes, masters []removal.Node
	copies         []removal.Node // they are wiped, and nothing of the cluster goes with them
}

// find collects the reachable hosts to reset. It returns an error if one belongs to another cluster, or may be a
// member under another name.
func (r *resetting) find() error {
	r.p.Unreachable = map[string]error{}
	r.p.Wanted.Known = map[plan.ID]plan.State{}
	foreign := identity.Foreign(r.in.Cluster, r.in.Observed.Probes)
	for _, h := range r.in.Cluster.Hosts() {
		if len(r.Hosts) > 0 && !slices.Contains(r.Hosts, h.Name) {
			continue
		}
		copied := r.in.Observed.Copy(h.Name)
		switch why := r.in.Unreachable[h.Name]; {
		case copied != nil && (!copied.Sure || r.all && copied.Of == h.Name): // the original would stay without its cluster
			return fmt.Errorf("not reset: %w", why)
		case copied == nil && why != nil:
			r.p.Unreachable[h.Name] = why
			continue
		}
		for _, p := range foreign {
			if p.Host == h.Name {
				return fmt.Errorf("%s: %s", p.Summary, p.Fix)
			}
		}
		// made is what drover has installed on the host.
		made := r.made[h.Name]
		if made.Err != nil {
			return made.Err
		}
		m := cluster.Machine{Name: h.Name, Address: h.Address, Master: h.Role == inventory.RoleMaster}
		n := removal.Node{Machine: m, Reached: true, Listed: true, Made: made.Host}
		switch {
		case copied != nil:
			r.copies, r.p.Notes = append(r.copies, n), append(r.p.Notes, noteOfCopy(h, copied))
		case n.Master:
			r.masters = append(r.masters, n)
		default:
			r.nodes = append(r.nodes, n)
		}
	}
	if r.all {
		r.warnOfUnlisted()
	}
	return nil
}

// noteOfCopy says what the reset of a copy does, and what it leaves to do.
func noteOfCopy(h inventory.Host, c *observed.Copy) string {
	note := fmt.Sprintf("the machine at %s is a copy of %s: its reset changes nothing of the original at %s", h.Address, c.Of, c.At)
	switch {
	case c.Of == h.Name:
		note += fmt.Sprintf(". Afterwards set the address of %s back to %s", h.Name, c.At)
	case c.SameID:
		note += ". Before it joins, " + preflight.NewMachineID
	}
	return note
}

// isBare reports whether nothing of drover's is on a host.
func (r *resetting) isBare(name string) bool { return len(r.made[name].Traces) == 0 }

// warnOfUnlisted warns about nodes that the inventory does not list. They are not reset, although their
// cluster is destroyed.
func (r *resetting) warnOfUnlisted() {
	api := r.in.Observed.API
	if api.Err == nil && api.NodesErr != nil && r.in.Observed.Phase == identity.Existing {
		r.p.Warnings = append(r.p.Warnings,
			fmt.Sprintf("whether the cluster has nodes that the inventory does not name is not known: %v", api.NodesErr))
	}
	for _, n := range api.Nodes {
		if _, listed := r.in.Cluster.Host(n.Name); !listed {
			r.p.Warnings = append(r.p.Warnings, n.Name+" is a node of the cluster, but not in the inventory: it loses its cluster and is not reset")
		}
	}
}

// reset adds the steps for one host, and returns the ID of the last. etcd is the text that the plan shows
// about the etcd cluster that remains.
func (r *resetting) reset(n removal.Node, etcd string, needs []plan.ID) plan.ID {
	add := func(s resource.Resource) plan.ID {
		r.p.Add(s)
		return s.Item().ID
	}
	steps := r.in.Removal
	steps.Nodes = r.masters
	// n.Etcd is the master's etcd member, and is set only if the cluster remains. Remove it while it still runs.
	if n.Etcd != nil {
		needs = []plan.ID{add(steps.Snapshot(n, needs...))}
		needs = append(needs, add(steps.ControlPlaneStopped(n, needs...)))
		needs = steps.LeaveEtcd(n, etcd, add, needs)
	}
	made := r.made[n.Name]
	host := steps.ResetHost(n, needs...)
	host.Content = strings.Join(made.Kept, "\n")
	r.p.Wanted.Known[host.ID] = stateOf(made.Traces) // already observed, so it need not be read again
	last := add(host)
	if r.leavesNode(n) {
		last = add(removal.NodeDeleted(n, last))
	}
	return last
}

// stateOf summarizes for the plan what drover has left on a host. The files of drover's cluster lock change
// with each run, so they are only shown if nothing else is left.
func stateOf(traces []reset.Trace) plan.State {
	state := reset.State(traces)
	if len(state) > 1 {
		maps.DeleteFunc(state, func(kind, _ string) bool { return kind == "lock" })
	}
	return state
}

// leavesNode reports whether the host's Node must be deleted from a cluster that remains. That includes an
// already empty machine, if an earlier run was killed before it deleted the Node. A Node at another address stays:
// the machine may be a copy whose original is off, or one that is wiped already.
func (r *resetting) leavesNode(n removal.Node) bool {
	state, name := r.in.Observed, n.Name
	if r.all || state.Phase != identity.Existing || state.API.Err != nil || state.Copy(name) != nil || state.Node(name).IsElsewhere(n.Address) {
		return false
	}
	// Compare the host's machine ID with the Node's, so that an empty host does not delete the Node of another
	// machine.
	match, _ := identity.Expected{Cluster: r.in.Cluster.Name, Name: name, MachineID: state.Node(name).Machine}.Compare(state.Probes[name])
	return !r.isBare(name) || match == identity.Same
}
