package drain

import (
	"cmp"
	"context"
	"fmt"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/lbservices"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/operation"
)

// Drain cordons nodes and moves their pods elsewhere, one node after the other.
type Drain struct {
	Nodes   []string
	Options operation.DrainOptions
}

// Cordon keeps new pods off nodes.
type Cordon struct{ Nodes []string }

// Uncordon makes nodes schedulable again. It also lets them announce Service addresses over BGP again, if an
// interrupted `drover node remove` has stopped that.
type Uncordon struct{ Nodes []string }

// Select returns the masters, through which the API is reached.
func (Drain) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	return observed.Selection{Hosts: c.KubeMasters}
}

// Select returns the masters, through which the API is reached.
func (Cordon) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	return observed.Selection{Hosts: c.KubeMasters}
}

// Select returns the masters, through which the API is reached.
func (Uncordon) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	return observed.Selection{Hosts: c.KubeMasters}
}

// draining plans a drain.
type draining struct {
	Drain
	pods     observed.Pods
	services lbservices.Found
}

// Observe lists the pods, and the Services that they serve.
func (o Drain) Observe(ctx context.Context, r *observed.Reader, _ *observed.State) (operation.Planner, error) {
	return draining{o, r.Pods(ctx), r.Services(ctx)}, nil
}

// Observe reads nothing more.
func (o Cordon) Observe(context.Context, *observed.Reader, *observed.State) (operation.Planner, error) {
	return o, nil
}

// Observe reads nothing more.
func (o Uncordon) Observe(context.Context, *observed.Reader, *observed.State) (operation.Planner, error) {
	return o, nil
}

// Plan returns the steps that cordon and drain each node. An unknown node is an error. Pods that would be lost
// or cannot be evicted are reported as problems.
func (o draining) Plan(in operation.Input) (*operation.Proposal, error) {
	if err := in.Observed.RequireNodes(o.Nodes...); err != nil {
		return nil, err
	}
	if err := o.pods.Err; err != nil {
		return nil, err
	}
	p := &operation.Proposal{Problems: o.Options.Check(o.pods.Load, o.Nodes...)}
	p.Warnings = o.lastPods()
	o.Options.Balanced = lbservices.Devices(in.Cluster)
	for _, name := range o.Nodes {
		cordon := removal.Cordon(name, true)
		// drover does not connect to the nodes here, so only kubelet heartbeats show whether one is running.
		p.Add(cordon, removal.Drained(name, removal.NoHostCheck, o.Options, cordon.ID))
		// If the run fails, the goal is used to report the node's state and, depending on IfStuck, to uncordon it.
		p.Goals = append(p.Goals, removal.Emptying(name, o.Options.IfStuck))
	}
	return p, nil
}

// lastPods warns of each Service of type LoadBalancer that loses all its ready pods with one of the nodes.
func (o draining) lastPods() (warnings []string) {
	if err := cmp.Or(o.services.Err, o.services.PodsErr); err != nil {
		return []string{fmt.Sprintf("whether a Service of type LoadBalancer loses its last pods is not known: %v", err)}
	}
	for _, node := range o.Nodes {
		for _, service := range o.services.Losing(o.pods.Load.Evicted(node)) {
			warnings = append(warnings, fmt.Sprintf("%s has the last ready pods of the Service %s: its requests fail until they are ready elsewhere. "+
				"To avoid that, run `drover node cordon %[1]s` and add a replica first", node, service))
		}
	}
	return warnings
}

// Plan returns the steps that cordon the nodes. An unknown node is an error.
func (o Cordon) Plan(in operation.Input) (*operation.Proposal, error) {
	p := &operation.Proposal{}
	for _, name := range o.Nodes {
		p.Add(removal.Cordon(name, true))
	}
	return p, in.Observed.RequireNodes(o.Nodes...)
}

// Plan returns the steps that put the nodes back in service. An unknown node is an error.
func (o Uncordon) Plan(in operation.Input) (*operation.Proposal, error) {
	p := &operation.Proposal{}
	for _, name := range o.Nodes {
		p.Add(removal.Cordon(name, false), removal.Include(name))
	}
	return p, in.Observed.RequireNodes(o.Nodes...)
}
