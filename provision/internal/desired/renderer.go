package desired

import (
	"fmt"

	"github.com/droverctl/drover/provision/internal/resource"
)

// Renderer computes the desired resources from an inventory.
type Renderer struct {
	Inputs
	// Before caches the resources computed before the hosts were probed. It is nil if they must be recomputed
	// with the results of the probes.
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
