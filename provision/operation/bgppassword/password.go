package bgppassword

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/plan"
)

// Operation implements `drover bgp password`. Each step waits for the sessions that it restarts, and the next one
// needs it.
type Operation struct {
	// BigIPs are the BIG-IPs whose sessions get the inventory's password, in this order.
	BigIPs []string
	// Mesh, if set, is the new password of the sessions between the hosts.
	Mesh inventory.Secret
	// AllowOutage changes a BIG-IP's password even if another BIG-IP lacks sessions.
	AllowOutage bool
}

// Random returns a new password for Operation.Mesh.
func Random() inventory.Secret { return desired.NewMeshPassword() }

// Select returns all hosts, whose sessions are read, and the BIG-IPs that drover manages.
func (Operation) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	return observed.Selection{Hosts: observed.AllHosts(c)}
}

// Observe reads nothing more.
func (o Operation) Observe(context.Context, *observed.Reader, *observed.State) (operation.Planner, error) {
	return o, nil
}

// Plan returns a step for each BIG-IP whose password differs, and last the step of the mesh. It refuses if one of these
// BIG-IPs cannot be reached, or lacks other parts of its configuration.
func (o Operation) Plan(in operation.Input) (*operation.Proposal, error) {
	if err := in.Observed.RequireCluster(); err != nil {
		return nil, fmt.Errorf("%w, with the inventory's passwords", err)
	}
	if err := errors.Join(in.Observed.API.PeersErr, in.Observed.API.NodesErr); err != nil {
		return nil, fmt.Errorf("read the cluster's BGP passwords and nodes: %w", err)
	}
	steps := desired.Passwords{Inputs: in.Desired, AllowOutage: o.AllowOutage}
	// in.Desired counts every host that is no target as unreachable, and this command has no targets.
	steps.Unreachable = func(name string) bool { return in.Unreachable[name] != nil || in.Observed.Node(name).Name == "" }
	p := &operation.Proposal{}
	var previous []plan.ID
	for i, name := range o.BigIPs {
		f5, listed := in.Cluster.BigIP(name)
		switch {
		case !listed:
			return nil, fmt.Errorf("the inventory has no bigip %q: `drover inventory show` lists them", name)
		case slices.Contains(o.BigIPs[:i], name):
			continue
		case !in.Observed.API.Peers[name].Differs:
			if _, peers := in.Observed.API.Peers[name]; peers { // an interrupted run may not have seen its sessions come back
				p.Add(steps.Sessions(f5)...)
			}
			continue
		case f5.Manage == inventory.ManageManual:
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s is configured manually. When the run asks for it, and not before, %s. The run waits %s for that",
				name, steps.ByHand(f5), f5.Wait.Duration()))
		case in.Unreachable[name] != nil:
			return nil, fmt.Errorf("no password is changed while %s cannot be reached: `drover bgp status` says why", name)
		default:
			if err := steps.Configured(f5, in.Observed.Probes[name]); err != nil {
				return nil, err
			}
		}
		step := steps.OfBigIP(f5, previous)
		p.Add(step)
		previous = []plan.ID{step.ID}
	}
	if !o.Mesh.IsSet() {
		return p, nil
	}
	if in.Cluster.Calico.Topology == inventory.TopologyRouteReflectors {
		return nil, errors.New("the cluster has route reflectors and no mesh: sessions with them have no password")
	}
	p.Add(steps.OfMesh(o.Mesh, previous))
	return p, nil
}
