package removal

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// releaseLimit is how long Calico may take to release a node's address blocks. If it misses the
// deletion of the node, it finds the blocks in its next scan, every five minutes.
const releaseLimit = 7 * time.Minute

func blocksID(name string) plan.ID { return id("blocks", name) }

// blocksGone returns the step of a node's removal that waits until Calico's controllers have released the node's
// address blocks, the parts of the pod CIDR that were assigned to it. The step runs after those in needs. drover does
// not delete the blocks itself, because it cannot know whether their addresses are still in use.
func blocksGone(name string, needs ...plan.ID) resource.Step {
	return resource.Step{
		ID: blocksID(name), Needs: needs, Want: nil, Condition: true, OnlyWaits: true,
		ReadState: func(ctx context.Context, seen resource.Observation) (plan.State, error) {
			blocks, err := seen.Cluster.Blocks(ctx)
			if err != nil || len(blocks[name]) == 0 {
				return nil, err
			}
			return plan.State{"blocks": listed(blocks[name])}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			return wait.For(ctx, wait.Condition{
				What: "Calico's controllers to release the address blocks of " + name, Limit: releaseLimit, Every: time.Second, Obstacle: w.NoWrites,
				Check: func(ctx context.Context) error {
					blocks, err := w.Cluster.Blocks(ctx)
					if err == nil && len(blocks[name]) > 0 {
						err = fmt.Errorf("it still has %s", listed(blocks[name]))
					}
					return err
				},
			}, w.Waiting)
		},
	}
}

func listed(blocks []cluster.Block) string {
	words := make([]string, len(blocks))
	for i, b := range blocks {
		words[i] = b.String()
	}
	return strings.Join(words, ", ")
}
