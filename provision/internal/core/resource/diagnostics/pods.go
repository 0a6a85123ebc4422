package diagnostics

import (
	"context"
	"fmt"
	"strings"

	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/listing"
)

// maxPods is the number of pods to describe.
const maxPods = 3

// Pods returns diagnostics for the unready pods of the Deployments and DaemonSets in keys, for use in an error
// message. If node is not empty, only the pods on that node are included.
func Pods(ctx context.Context, api *kube.Client, node string, keys ...kube.Key) string {
	ctx, cancel := wait.WithTimeout(ctx, Limit)
	defer cancel()
	pods, err := api.UnreadyPods(ctx, node, keys...)
	out := listing.FirstFunc(pods, maxPods, func(p kube.UnreadyPod) string { return pod(ctx, api, p) })
	if err != nil {
		out = append(out, fmt.Sprintf("cannot read the other pods: %v", err))
	}
	return strings.Join(out, "\n")
}

// Pod returns diagnostics for one pod: its state, its latest events and the end of its log.
func Pod(ctx context.Context, api *kube.Client, namespace, name string) string {
	return pod(ctx, api, kube.UnreadyPod{Namespace: namespace, Name: name})
}

func pod(ctx context.Context, api *kube.Client, p kube.UnreadyPod) string {
	ctx, cancel := wait.WithTimeout(ctx, Limit)
	defer cancel()
	lines, err := api.Evidence(ctx, p.Namespace, p.Name)
	if err != nil {
		lines = append(lines, err.Error())
	}
	where := ""
	if p.Node != "" {
		where = " on " + p.Node
	}
	return fmt.Sprintf("pod %s/%s%s:\n  %s", p.Namespace, p.Name, where, strings.Join(lines, "\n  "))
}
