package kube

import (
	"context"
	"errors"
	"regexp"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/droverctl/drover/manifests"
)

// Blocked is a write that did not pass.
type Blocked struct {
	What string // such as "Nodes"
	Own  bool   // drover or a kubelet needs it; otherwise users do
	Err  error
}

var failedWebhook = regexp.MustCompile(`failed calling webhook \\?"([^"\\]+)`)

// FailedWebhook returns the name of the admission webhook that an error says could not be called, or "".
func FailedWebhook(err error) string {
	if err != nil {
		if m := failedWebhook.FindStringSubmatch(err.Error()); m != nil {
			return m[1]
		}
	}
	return ""
}

// TryWrites sends typical writes as dry runs, which pass admission and store nothing. node names a Node. A policy may
// well deny the test objects in a user's namespace, so those only count if a webhook could not be called, or ctx ends.
func (c *Client) TryWrites(ctx context.Context, node string) (blocked []Blocked) {
	dry := []string{metav1.DryRunAll}
	patch, create, nothing := metav1.PatchOptions{DryRun: dry}, metav1.CreateOptions{DryRun: dry}, []byte("{}")
	core, test := c.typed.CoreV1(), metav1.ObjectMeta{Name: "drover-write-test"}
	tried := []Blocked{{What: "Nodes", Own: true}, {What: "the Leases of nodes", Own: true}, {What: "ConfigMaps in kube-system", Own: true}, {What: "pods"}, {What: "ConfigMaps"}}
	var all sync.WaitGroup
	all.Go(func() { _, tried[0].Err = core.Nodes().Patch(ctx, node, types.MergePatchType, nothing, patch) })
	all.Go(func() {
		_, tried[1].Err = c.typed.CoordinationV1().Leases(corev1.NamespaceNodeLease).Patch(ctx, node, types.MergePatchType, nothing, patch)
	})
	all.Go(func() {
		_, tried[2].Err = core.ConfigMaps(metav1.NamespaceSystem).Patch(ctx, manifests.AddressesName, types.MergePatchType, nothing, patch)
	})
	all.Go(func() {
		pod := corev1.Pod{ObjectMeta: test, Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "test", Image: "test",
			SecurityContext: &corev1.SecurityContext{ // so that it passes Pod Security, which comes before the webhooks
				RunAsNonRoot: new(true), AllowPrivilegeEscalation: new(false), Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
				SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
			},
		}}}}
		_, tried[3].Err = core.Pods(metav1.NamespaceDefault).Create(ctx, &pod, create)
	})
	all.Go(func() {
		_, tried[4].Err = core.ConfigMaps(metav1.NamespaceDefault).Create(ctx, &corev1.ConfigMap{ObjectMeta: test}, create)
	})
	all.Wait()
	for _, t := range tried {
		if FailedWebhook(t.Err) != "" || errors.Is(t.Err, context.DeadlineExceeded) || t.Own && t.Err != nil && !apierrors.IsNotFound(t.Err) && !apierrors.IsConflict(t.Err) {
			blocked = append(blocked, t)
		}
	}
	return blocked
}
