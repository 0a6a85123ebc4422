package desired

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/steps/removal"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/plan"
)

// formerNodesGone returns an error while the Node object of a replaced machine still exists. A replacement machine
// reuses the name of the former one, so the old Node must be deleted first. b.Former holds the replaced machines by
// that name.
func (b *builder) formerNodesGone(ctx context.Context, access *cluster.Client) error {
	for _, name := range slices.Sorted(maps.Keys(b.Former)) {
		former, err := removal.HasNode(ctx, access, b.Former[name])
		if err == nil && former {
			err = fmt.Errorf("%s is still the Node of the previous machine", name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// ignoreFormerNode wraps s, the step that creates the Node of a replacement machine. The returned step waits for
// the removal of the former machine f, and treats f's Node, which has the same name, as absent.
func ignoreFormerNode(s resource.Step, f cluster.Machine) resource.Step {
	s.Needs = slices.Concat(s.Needs, removal.FormerGone(f))
	read := s.ReadState
	s.ReadState = func(ctx context.Context, seen resource.Observation) (plan.State, error) {
		former, err := removal.HasNode(ctx, seen.Cluster, f)
		if former || err != nil {
			return nil, err
		}
		return read(ctx, seen)
	}
	return s
}
