package desired

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/droverctl/drover/provision/internal/cluster"
	"github.com/droverctl/drover/provision/internal/kube"
	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/plan"
)

// Former is the Node of a previous machine whose name a new machine takes over.
type Former struct {
	UID string // empty if it has already been deleted
	// Gone must be done before the new Node is created.
	Gone []plan.ID
}

// removeFormerNode deletes the Node of the previous machine, and with it its pods and the status
// that its kubelet reported.
func (b *builder) removeFormerNode(j *Joiner, needs ...plan.ID) resource.Step {
	return resource.Step{
		ID: formerNodeID(j.Name), Needs: needs,
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			there, err := isFormerNode(ctx, seen.Cluster, j.Name, j.FormerNode)
			if !there || err != nil {
				return nil, err
			}
			return plan.State{"node": "of the previous machine"}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			there, err := isFormerNode(ctx, w.Cluster, j.Name, j.FormerNode)
			if !there || err != nil {
				return err
			}
			api, err := w.Cluster.API(ctx)
			if err != nil {
				return err
			}
			return api.Delete(ctx, kube.Ref{Key: kube.Key{Kind: "Node", Name: j.Name}, Version: "v1"})
		},
	}
}

// isFormerNode reports whether a Node still is that of the previous machine.
func isFormerNode(ctx context.Context, access *cluster.Client, name, uid string) (bool, error) {
	api, err := access.API(ctx)
	if err != nil {
		return false, err
	}
	nodes, err := api.NodeStates(ctx)
	for _, n := range nodes {
		if n.Name == name && n.UID == uid {
			return true, err
		}
	}
	return false, err
}

// formerNodesGone returns an error while the Node of a previous machine exists.
func (b *builder) formerNodesGone(ctx context.Context, access *cluster.Client) error {
	for _, name := range slices.Sorted(maps.Keys(b.Former)) {
		former, err := isFormerNode(ctx, access, name, b.Former[name].UID)
		if err == nil && former {
			err = fmt.Errorf("%s is still the Node of the previous machine", name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// ignoreFormerNode lets a step that creates a Node treat the previous machine's Node as absent.
func ignoreFormerNode(s resource.Step, name string, f Former) resource.Step {
	s.Needs = slices.Concat(s.Needs, f.Gone)
	look := s.ReadState
	s.ReadState = func(ctx context.Context, seen resource.Observation) (plan.State, error) {
		former, err := isFormerNode(ctx, seen.Cluster, name, f.UID)
		if former || err != nil {
			return nil, err
		}
		return look(ctx, seen)
	}
	return s
}
