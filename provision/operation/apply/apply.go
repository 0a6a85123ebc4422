package apply

import (
	"context"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/steps/webhooks"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/plan"
)

// Operation implements `drover apply`: it makes the hosts and the cluster match the inventory, including
// joining any new masters.
type Operation struct {
	// SetWebhooksAside keeps admission webhooks that fail closed from refusing the run's writes.
	SetWebhooksAside bool
}

// Select returns the hosts that the operation reads and may change: all of them.
func (Operation) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	return observed.Whole(c)
}

// planner holds the admission webhooks, if the API has listed them.
type planner struct {
	Operation
	webhooks []kube.Webhook
	unseen   bool // the cluster exists, and the API has not listed them
}

// Observe lists the admission webhooks.
func (o Operation) Observe(ctx context.Context, r *observed.Reader, s *observed.State) (operation.Planner, error) {
	p := planner{Operation: o, unseen: s.Phase == identity.Existing}
	if !p.unseen || s.API.Err != nil {
		return p, nil
	}
	api, err := r.API(ctx)
	if err == nil {
		p.webhooks, err = api.Webhooks(ctx)
	}
	p.unseen = err != nil
	return p, nil
}

// Plan returns the desired state that the inventory describes. It puts back the webhooks that a killed run has left aside.
func (o planner) Plan(in operation.Input) (*operation.Proposal, error) {
	wanted, err := in.Desired.All()
	p := &operation.Proposal{Wanted: wanted}
	switch {
	case err != nil:
	case o.SetWebhooksAside:
		if names := webhooks.Names(o.webhooks, webhooks.FailClosed); names != "" {
			p.Notes = []string{"these webhooks are not asked about the writes of drover and the control plane during the run: " + names}
		}
		all, writers := []plan.ID{webhooks.AsideID}, map[plan.ID][]plan.ID{}
		for _, item := range wanted.Items {
			if all = append(all, item.ID); slices.Contains(item.Needs, desired.APIReady()) {
				writers[item.ID] = []plan.ID{webhooks.AsideID}
			}
		}
		p.After(writers)
		p.Add(webhooks.Aside(in.Cluster.KubeMasters[0].Name, desired.APIReady()), webhooks.Back(all...))
	case o.unseen || slices.ContainsFunc(o.webhooks, webhooks.AreAside):
		p.Add(webhooks.NoneAside(desired.APIReady()))
	}
	if !o.SetWebhooksAside && in.Desired.Only == nil {
		p.PastWebhooks = webhooks.Fix
	}
	return p, err
}

// Add implements `drover node add`: it joins worker nodes that are new in the inventory, and changes no other
// host.
type Add struct{ Nodes []string }

// Select returns the new nodes. It includes the masters, which give access to the cluster, and the BIG-IPs, which
// get the nodes as BGP neighbors.
func (o Add) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	return observed.Some(c, o.Nodes...)
}

// Observe reads nothing more. The plan is that of an apply, as Input.Desired is limited to the hosts that Select targets.
func (Add) Observe(context.Context, *observed.Reader, *observed.State) (operation.Planner, error) {
	return planner{}, nil
}
