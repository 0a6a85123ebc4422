package apply

import (
	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/observed"
	"github.com/droverctl/drover/provision/operation"
)

// Operation makes everything match the inventory. Masters that are new in the inventory join.
type Operation struct{}

// Scope returns all hosts.
func (Operation) Scope(c *inventory.Cluster, _ *observed.State) observed.Scope {
	return observed.Whole(c)
}

// Plan returns what the inventory asks for.
func (Operation) Plan(in operation.Input) (*operation.Proposal, error) {
	wanted, err := in.Desired.All()
	return &operation.Proposal{Wanted: wanted}, err
}

// Add joins kube-nodes that are new in the inventory. It does not change other hosts.
type Add struct{ Nodes []string }

// Scope returns the nodes, with the masters and BIG-IPs that they need.
func (o Add) Scope(c *inventory.Cluster, _ *observed.State) observed.Scope {
	return observed.Some(c, o.Nodes...)
}

// Plan returns what the inventory asks of the nodes.
func (Add) Plan(in operation.Input) (*operation.Proposal, error) { return Operation{}.Plan(in) }
