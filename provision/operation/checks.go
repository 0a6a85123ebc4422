package operation

import "github.com/droverctl/drover/inventory"

// Check is a test of a plan before anything is changed: Capacity or Preflight.
type Check interface{ check() }

// Capacity checks that the cluster is large enough after the plan. It passes if the run has no targets, and no host
// leaves.
type Capacity struct {
	// WithoutRoom lets hosts leave even if it is not.
	WithoutRoom bool
}

// Preflight checks the hosts that the plan changes, and that Puppet does not manage the same files and services.
type Preflight struct {
	// Of is the inventory as it is after the plan. nil means Input.Cluster.
	Of *inventory.Cluster
	// Mends are the codes of problems that the plan ends. They are only warnings.
	Mends []string
}

func (Capacity) check()  {}
func (Preflight) check() {}

// NoChecks returns the Checks of a proposal that nothing may hold up but its own Problems.
func NoChecks() []Check { return []Check{} }
