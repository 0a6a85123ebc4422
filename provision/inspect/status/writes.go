package status

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/internal/core/steps/webhooks"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/wait"
)

// writeLimit is how long a dry run may take. The API waits 10 s for a webhook, unless that has another limit.
const writeLimit = 15 * time.Second

// writeProblems tries writes as dry runs, and names what blocks them.
func (o *Observation) writeProblems(ctx context.Context) (ps problems) {
	ctx, cancel := wait.WithTimeout(ctx, writeLimit)
	defer cancel()
	api, err := o.State.Access.API(ctx)
	if err != nil {
		ps.unknown("whether the API takes writes", err)
		return ps
	}
	hooks, err := api.Webhooks(ctx)
	ps.unknown("whether admission webhooks are set aside", err)
	node := o.Cluster.KubeMasters[0].Name
	if len(o.State.API.Nodes) > 0 {
		node = o.State.API.Nodes[0].Name
	}
	return append(ps, blockedProblems(api.TryWrites(ctx, node), hooks)...)
}

// blockedProblems returns one problem for each webhook that cannot be called, and one for all other refusals.
func blockedProblems(blocked []kube.Blocked, hooks []kube.Webhook) (ps problems) {
	for len(blocked) > 0 {
		first, name := blocked[0], kube.FailedWebhook(blocked[0].Err)
		var what []string
		blocked = slices.DeleteFunc(slices.Clone(blocked), func(b kube.Blocked) bool {
			same := kube.FailedWebhook(b.Err) == name
			if same {
				what = append(what, b.What)
			}
			return same
		})
		subject, rank, fix := "admission", harmClients, "start the webhook's pods; if it is no longer wanted, delete its configuration"
		if first.Own {
			subject, rank, fix = "API", harmAPI, webhooks.Fix
		}
		if name == "" {
			fix = "`kubectl get validatingadmissionpolicies,validatingwebhookconfigurations,mutatingwebhookconfigurations` lists what may refuse them"
			if names := webhooks.Names(hooks, webhooks.FailClosed); names != "" {
				fix = fmt.Sprintf("see whether these webhooks answer, and allow them: %s", names)
			}
			ps.add(rank, fix, "%s: writes to %s fail: %v", subject, strings.Join(what, ", "), first.Err)
			continue
		}
		_, why, _ := strings.Cut(first.Err.Error(), name+`": `)
		ps.add(rank, fix, "%s: writes to %s are refused, because the admission webhook %s fails closed and does not answer: %s",
			subject, strings.Join(what, ", "), cmp.Or(webhooks.Names(hooks, func(w kube.Webhook) bool { return w.Name == name }), name), cmp.Or(why, first.Err.Error()))
	}
	if names := webhooks.Names(hooks, webhooks.AreAside); names != "" {
		ps.add(harmLater, "`drover apply` puts them back", "a run has set these admission webhooks aside, and has not ended: %s", names)
	}
	return ps
}
