package desired

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// apiReady returns the Ready hook for the systemd unit of a master's API server. Such a hook is called before the
// unit starts, and returns the check that is polled afterwards, or nil for none.
func apiReady(master string) func(context.Context, resource.Env, plan.Action) func(context.Context) error {
	return func(_ context.Context, w resource.Env, _ plan.Action) func(context.Context) error {
		return func(ctx context.Context) error { return w.Cluster.Ready(ctx, master) }
	}
}

// nodeReady returns the Ready hook for a kubelet. The API reports a node as Ready for most of a minute after its
// kubelet has stopped, so the check waits for a new heartbeat.
//
// A kubelet that joins is not checked: its node becomes Ready later, with Calico, and gateNodes waits for that.
// With asBefore, as in an upgrade, a node that was not Ready before the restart need not be Ready after it.
func nodeReady(node string, joining func() bool, asBefore bool) func(context.Context, resource.Env, plan.Action) func(context.Context) error {
	return func(ctx context.Context, w resource.Env, a plan.Action) func(context.Context) error {
		if a == plan.Create || joining() {
			return nil
		}
		heard := func(ctx context.Context) (kube.Heartbeat, *kube.Client, error) {
			api, err := w.Cluster.API(ctx)
			if err != nil {
				return kube.Heartbeat{}, nil, err
			}
			h, err := api.Heartbeat(ctx, node)
			return h, api, err
		}
		before, api, err := heard(ctx)
		if err != nil { // start it anyway; it only has to run
			return nil
		}
		sick := asBefore && errors.As(api.NodesReady(ctx, node), new(*kube.NotReadyError))
		return wait.Unless(w.NoWrites, func(ctx context.Context) error {
			now, api, err := heard(ctx)
			if err != nil {
				return err
			}
			if now.Exists && now.Last == before.Last {
				return fmt.Errorf("the kubelet of %s has not reported to the API since its start", node)
			}
			if sick { // the node was not Ready before the restart either
				return nil
			}
			return api.NodesReady(ctx, node)
		})
	}
}

// The names of the gates. A gate is a plan item that changes nothing: it waits for a cluster-wide condition, and
// other resources can depend on it.
const (
	gateEtcd      = "etcd"
	gateAPI       = "api"
	gateNodes     = "nodes"
	gateWorkloads = "workloads"
)

// APIReady identifies the gate that all writes to the API wait for.
func APIReady() plan.ID { return resource.GateID(gateAPI) }

// readyLimit is how long nodes may take to become Ready.
const readyLimit = 5 * time.Minute

// gates adds the gates for etcd's quorum, a ready API server, and all reachable nodes being Ready.
func (b *builder) gates() {
	var etcds, apis, kubelets []plan.ID
	var names []string
	// The masters whose etcd need not be healthy: those that are being removed, and those that have yet to join.
	joining := slices.Clone(b.Leaving)
	for _, j := range b.Joining {
		joining = append(joining, j.Name)
	}
	for _, m := range b.members(b.hosts(b.Cluster.KubeMasters)) {
		etcds = append(etcds, resource.UnitID(m.Name, manifests.EtcdUnit))
		apis = append(apis, resource.UnitID(m.Name, manifests.APIServerUnit))
	}
	for _, h := range b.hosts(b.Cluster.Hosts()) {
		kubelets = append(kubelets, kubeletID(h), resource.UnitID(h.Name, manifests.KubeProxyUnit))
		names = append(names, h.Name)
	}
	b.etcdGate(etcds, joining)
	b.add(resource.Gate{Name: gateAPI, What: "an API server that is ready", Limit: 2 * time.Minute, Needs: apis,
		Check: func(ctx context.Context, c *cluster.Client) error {
			_, err := c.API(ctx)
			return err
		}, Explain: b.masters(manifests.APIServerUnit, (*cluster.Client).Ready)})
	ready := func(ctx context.Context, c *cluster.Client) error {
		if err := b.formerNodesGone(ctx, c); err != nil {
			return err
		}
		return c.NodesReady(ctx, names...)
	}
	// Anew replaces Check if the API was down during planning, because it may then report outdated states.
	b.add(resource.Gate{Name: gateNodes, What: "all nodes to be Ready", Limit: readyLimit, Needs: append(kubelets, b.calicoIDs()...),
		Reported: true, Pullers: names, Check: ready, Anew: afterHeartbeats(names, leaseVersions, ready), Explain: b.unreadyNodes})
}

// etcdGate adds the wait for etcd to be healthy on all masters, except those in but.
func (b *builder) etcdGate(needs []plan.ID, but []string) {
	b.add(resource.Gate{Name: gateEtcd, What: "a quorum of etcd", Limit: 2 * time.Minute, Needs: needs,
		Check:   func(ctx context.Context, c *cluster.Client) error { return c.EtcdHealthy(ctx, but...) },
		Explain: b.masters(manifests.EtcdUnit, (*cluster.Client).EtcdHealthyOn)})
}
