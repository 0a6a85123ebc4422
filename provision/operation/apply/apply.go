package apply

import (
	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/observed"
	"github.com/droverctl/drover/provision/operation"
)

// Operation implements `drover apply`: it makes the hosts and the cluster match the inventory, including
// joining any new masters.
type Operation struct{}

// Scope returns the hosts that the operation reads and may change: all of them.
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

// Scope returns the new nodes. It includes the masters, which give access to the cluster, and the BIG-IPs, which
// get the nodes as BGP neighbors.
func (o Add) Scope(c *inventory.Cluster, _ *observed.State) observed.Scope {
	return observed.Some(c, o.Nodes...)
}

// Plan returns the desired state of the new nodes. in.Desired is already limited to the hosts that Scope targets.
func (Add) Plan(in operation.Input) (*operation.Proposal, error) { return Operation{}.Plan(in) }
