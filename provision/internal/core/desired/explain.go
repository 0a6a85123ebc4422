package desired

import (
	"context"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/resource/diagnostics"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

// The functions in this file collect diagnostics from systemd units and pods. They explain why a condition
// that drover waits for, such as all nodes being Ready, is not met.

// maxExplained limits the diagnostics: once there are this many, further hosts are skipped. The first ones
// usually show the cause.
const maxExplained = 3

// explainer returns diagnostic text for an error message, or "" if there is none.
type explainer = func(ctx context.Context, w resource.Env) string

// both returns an explainer that concatenates the output of two others.
func both(one, other explainer) explainer {
	return func(ctx context.Context, w resource.Env) string {
		return strings.TrimSpace(one(ctx, w) + "\n" + other(ctx, w))
	}
}

// unit returns an explainer for a systemd unit on a host.
func (b *builder) unit(host, name string) explainer {
	return func(ctx context.Context, w resource.Env) string {
		for _, r := range b.out {
			if u, ok := r.(resource.Unit); ok && u.Host == host && u.Name == name {
				return u.Evidence(ctx, w)
			}
		}
		return ""
	}
}

// masters returns an explainer for a systemd unit on each reachable master for which well, a health check, returns
// an error.
func (b *builder) masters(unit string, well func(a *cluster.Client, ctx context.Context, master string) error) explainer {
	return func(ctx context.Context, w resource.Env) string {
		var out []string
		for _, m := range b.hosts(b.Cluster.KubeMasters) {
			if len(out) < maxExplained && well(w.Cluster, ctx, m.Name) != nil {
				out = append(out, b.unit(m.Name, unit)(ctx, w))
			}
		}
		return strings.Join(out, "\n")
	}
}

func (b *builder) kubeletOf(h inventory.Host) explainer { return b.unit(h.Name, manifests.KubeletUnit) }

// unreadyNodes returns diagnostics for the kubelet and calico-node on nodes that are not Ready.
func (b *builder) unreadyNodes(ctx context.Context, w resource.Env) string {
	api, err := w.Cluster.API(ctx)
	if err != nil {
		return ""
	}
	var out []string
	for _, h := range b.hosts(b.Cluster.Hosts()) {
		if len(out) < maxExplained && api.NodesReady(ctx, h.Name) != nil {
			out = append(out, b.kubeletOf(h)(ctx, w))
			if text := diagnostics.Pods(ctx, api, h.Name, CalicoNode()); text != "" {
				out = append(out, text)
			}
		}
	}
	return strings.Join(out, "\n")
}

// CalicoNode returns the DaemonSet that sets up the network of each node.
func CalicoNode() kube.Key {
	return kube.Key{Group: "apps", Kind: "DaemonSet", Namespace: "kube-system", Name: "calico-node"}
}

// pods returns an explainer for the unready pods of the given workloads.
func pods(keys ...kube.Key) explainer {
	return func(ctx context.Context, w resource.Env) string {
		api, err := w.Cluster.API(ctx)
		if err != nil {
			return ""
		}
		return diagnostics.Pods(ctx, api, "", keys...)
	}
}
