package desired

import (
	"fmt"

	"github.com/droverctl/drover/provision/internal/resource"
)

// Renderer computes the resources that an inventory asks for: files, systemd units, API objects and so on.
type Renderer struct {
	Inputs
	// Before holds the resources that were computed before the hosts' state was read, in order to know what to
	// read. All reuses them. Before is nil if they must be recomputed, for example in an upgrade or if a host is
	// unreachable.
	Before *resource.Set
}

// All returns the resources of all hosts that are part of the run, and of the cluster.
func (r Renderer) All() (resource.Set, error) {
	if r.Before != nil {
		return *r.Before, nil
	}
	set, err := buildSet(r.Inputs)
	if err != nil {
		return resource.Set{}, fmt.Errorf("what the inventory asks for: %w", err)
	}
	return set, nil
}
