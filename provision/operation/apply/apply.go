package apply

import (
	"context"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/operation"
)

// Operation implements `drover apply`: it makes the hosts and the cluster match the inventory, including
// joining any new masters.
type Operation struct{}

// Select returns the hosts that the operation reads and may change: all of them.
func (Operation) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	return observed.Whole(c)
}

// Observe reads nothing more.
func (o Operation) Observe(context.Context, *observed.Reader, *observed.State) (operation.Planner, error) {
	return o, nil
}

// Plan returns the desired state that the inventory describes.
func (Operation) Plan(in operation.Input) (*operation.Proposal, error) {
	wanted, err := in.Desired.All()
	return &operation.Proposal{Wanted: wanted}, err
}

// Add implements `drover node add`: it joins worker nodes that are new in the inventory, and changes no other
// host.
type Add struct{ Nodes []string }

// Select returns the new nodes. It includes the masters, which give access to the cluster, and the BIG-IPs, which
// get the nodes as BGP neighbors.
func (o Add) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	return observed.Some(c, o.Nodes...)
}

// Observe reads nothing more. The plan is that of an apply, as Input.Desired is limited to the hosts that Select targets.
func (Add) Observe(context.Context, *observed.Reader, *observed.State) (operation.Planner, error) {
	return Operation{}, nil
}
