package desired

import (
	"fmt"

	"github.com/droverctl/drover/provision/internal/resource"
)

// Renderer computes the resources that an inventory asks for: files, systemd units, API objects and so on.
type Renderer struct{ Inputs }

// All returns the resources of all hosts that are part of the run, and of the cluster.
func (r Renderer) All() (resource.Set, error) {
	set, err := buildSet(r.Inputs)
	if err != nil {
		return resource.Set{}, fmt.Errorf("what the inventory asks for: %w", err)
	}
	return set, nil
}
