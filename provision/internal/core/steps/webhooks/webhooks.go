package webhooks

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// Flag is the flag by which the operator asks for Aside.
const Flag = "--set-webhooks-aside"

// Fix is the way out when a webhook has refused a write of drover's.
const Fix = "start the webhook's pods. If they wait for drover, `drover apply " + Flag + "` goes on without asking it, and leaves it as it was"

// limit is how long the API may take to change the webhooks and to heed that. One call of a webhook takes up to 30 s.
const limit = 2 * time.Minute

// AsideID and BackID identify the two steps.
const (
	AsideID plan.ID = plan.ClusterHost + "/webhooks:set aside"
	BackID  plan.ID = plan.ClusterHost + "/webhooks:put back"
)

// Names lists the webhooks that keep selects, or returns "".
func Names(all []kube.Webhook, keep func(kube.Webhook) bool) string {
	var names []string
	for _, w := range all {
		if keep(w) {
			names = append(names, w.String())
		}
	}
	return strings.Join(names, ", ")
}

// InTheWay selects the webhooks that a recovery is sure to meet.
func InTheWay(w kube.Webhook) bool { return w.InTheWay }

// FailClosed selects the webhooks that Aside changes.
func FailClosed(w kube.Webhook) bool { return w.FailsClosed }

// AreAside selects the webhooks that a run has set aside and not put back.
func AreAside(w kube.Webhook) bool { return w.Aside }

// Aside returns the step that sets the webhooks aside which fail closed. It ends when writes pass, such as one to
// the Node of that name. If the run ends before Back, the next apply or recovery puts them back.
func Aside(node string, needs ...plan.ID) resource.Step {
	return resource.Once(AsideID, nil, plan.State{"asked about the control plane's writes": "no"}, needs, func(ctx context.Context, w resource.Env) error {
		return wait.For(ctx, wait.Condition{
			What: "the API to take writes without the webhooks", Limit: limit, Obstacle: w.NoWrites,
			Check: w.Cluster.WithAPI(func(ctx context.Context, api *kube.Client) error {
				changed, err := api.SetWebhooksAside(ctx, true)
				if len(changed) > 0 {
					w.AddNote("set aside during this run: " + Names(changed, FailClosed))
				}
				if err != nil {
					return err
				}
				for _, b := range api.TryWrites(ctx, node) {
					if b.Own && kube.FailedWebhook(b.Err) != "" {
						return b.Err
					}
				}
				return nil
			}),
		}, w.Waiting)
	})
}

// Back returns the step that calls PutBack.
func Back(needs ...plan.ID) resource.Step {
	return resource.Once(BackID, nil, plan.State{"webhooks": "as they were"}, needs, func(ctx context.Context, w resource.Env) error {
		return PutBack(ctx, w.Cluster)
	})
}

// NoneAside is Back for a run that sets none aside itself, and so can look whether there is something to do.
func NoneAside(needs ...plan.ID) resource.Step {
	s := Back(needs...)
	s.ReadState = func(ctx context.Context, seen resource.Observation) (plan.State, error) {
		api, err := seen.Cluster.API(ctx)
		if err != nil {
			return nil, err
		}
		all, err := api.Webhooks(ctx)
		if names := Names(all, AreAside); names != "" {
			return plan.State{"webhooks": "set aside: " + names}, nil
		}
		return s.Want, err
	}
	return s
}

// PutBack undoes what Aside has done, in this run or an earlier one.
func PutBack(ctx context.Context, c *cluster.Client) error {
	api, err := c.API(ctx)
	if err == nil {
		_, err = api.SetWebhooksAside(ctx, false)
	}
	if err != nil {
		return fmt.Errorf("putting back the webhooks that were set aside: %w", err)
	}
	return nil
}
