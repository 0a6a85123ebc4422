package apply

import (
	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/observed"
	"github.com/droverctl/drover/provision/operation"
)

// Operation implements `drover apply`: it makes the hosts and the cluster match the inventory, including
// joining any new masters.
type Operation struct{}

// Scope returns all hosts.
func (Operation) Scope(c *inventory.Cluster, _ *observed.State) observed.Scope {
	return observed.Whole(c)
}

// Plan returns the desired state that the inventory describes.
func (Operation) Plan(in operation.Input) (*operation.Proposal, error) {
	wanted, err := in.Desired.All()
	return &operation.Proposal{Wanted: wanted}, err
}

// Add implements `drover node add`: it joins worker nodes that are new in the inventory, and changes no other
// host.
type Add struct{ Nodes []string }

// Scope returns the nodes, with the masters and BIG-IPs that they need.
func (o Add) Scope(c *inventory.Cluster, _ *observed.State) observed.Scope {
	return observed.Some(c, o.Nodes...)
}

// Plan returns the desired state of the new nodes.
func (Add) Plan(in operation.Input) (*operation.Proposal, error) { return Operation{}.Plan(in) }
