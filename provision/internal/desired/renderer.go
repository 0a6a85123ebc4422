package desired

import (
	"fmt"

	"github.com/droverctl/drover/provision/internal/resource"
)

// Renderer renders what an inventory asks for.
type Renderer struct {
	Inputs
	// Before is what was rendered before the hosts were probed, if nothing that was observed changes it.
	Before *resource.Set
}

// All returns the resources of all hosts that are part of the run, and of the cluster.
func (r Renderer) All() (resource.Set, error) {
	if r.Before != nil {
		return *r.Before, nil
	}
	set, err := build(r.Inputs)
	if err != nil {
		return resource.Set{}, fmt.Errorf("what the inventory asks for: %w", err)
	}
	return set, nil
}
