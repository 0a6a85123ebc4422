package kube

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/droverctl/drover/provision/listing"
)

// PodIP returns the address of a running pod.
func (c *Client) PodIP(ctx context.Context, namespace, name string) (netip.Addr, error) {
	p, err := c.typed.CoreV1().Pods(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return netip.Addr{}, fmt.Errorf("get pod %s/%s: %w", namespace, name, err)
	}
	at, err := netip.ParseAddr(p.Status.PodIP)
	if err != nil {
		return at, fmt.Errorf("pod %s/%s has no address yet", namespace, name)
	}
	return at, nil
}

// Workload is a workload of the users: a controller with its pods, or a single pod.
type Workload struct {
	Kind, Namespace, Name string
	Pods                  int
}

func (w Workload) String() string {
	return fmt.Sprintf("%s %s/%s (%d pods)", w.Kind, w.Namespace, w.Name, w.Pods)
}

// Workloads lists the workloads on the named nodes or, without names, on all. DaemonSets and
// drover's own workloads are left out.
func (c *Client) Workloads(ctx context.Context, on ...string) ([]Workload, error) {
	pods, err := c.pods(ctx, metav1.NamespaceAll)
	if err != nil {
		return nil, err
	}
	found := map[Workload]int{}
	owners := map[Key]owner{}
	for i := range pods {
		if pods[i].Status.Phase == corev1.PodFailed {
			continue // it has terminated
		}
		if len(on) > 0 && !slices.Contains(on, pods[i].Spec.NodeName) {
			continue
		}
		top, err := c.topController(ctx, &pods[i], owners)
		if err != nil {
			return nil, err
		}
		// The owner of a static pod is its Node.
		if top.ours || top.Kind == "DaemonSet" || top.Kind == "Node" {
			continue
		}
		found[Workload{Kind: top.Kind, Namespace: pods[i].Namespace, Name: top.Name}]++
	}
	out := make([]Workload, 0, len(found))
	for w, n := range found {
		w.Pods = n
		out = append(out, w)
	}
	slices.SortFunc(out, func(a, b Workload) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	return out, nil
}

// owner is the topmost owner of a pod.
type owner struct {
	Kind, Name string
	ours       bool // drover applied it, so it is not a workload of the users
}

// topController follows a pod's owner references to the topmost owner, such as the Deployment above a ReplicaSet. seen
// caches the results by the pod's direct controller.
func (c *Client) topController(ctx context.Context, pod *corev1.Pod, seen map[Key]owner) (owner, error) {
	ref := metav1.GetControllerOf(pod)
	if ref == nil {
		return owner{Kind: "Pod", Name: pod.Name, ours: appliedByDrover(pod)}, nil
	}
	if ref.Kind == "DaemonSet" || ref.Kind == "Node" {
		return owner{Kind: ref.Kind, Name: ref.Name}, nil
	}
	at := Key{Kind: ref.Kind, Namespace: pod.Namespace, Name: ref.Name}
	if o, ok := seen[at]; ok {
		return o, nil
	}
	o, err := c.controller(ctx, pod.Namespace, ref)
	if err != nil {
		return owner{}, err
	}
	seen[at] = o
	return o, nil
}

// podTrouble says why a pod is not Ready. It is empty for pods that succeeded or were replaced.
func podTrouble(p *corev1.Pod) string {
	switch {
	case p.Status.Phase == corev1.PodSucceeded:
		return ""
	case p.Status.Phase == corev1.PodFailed && metav1.GetControllerOf(p) != nil:
		return "" // evicted; its controller created another one
	}
	ready := false
	var unscheduled string
	for _, c := range p.Status.Conditions {
		switch {
		case c.Type == corev1.PodReady:
			ready = c.Status == corev1.ConditionTrue
		case c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse:
			unscheduled = c.Message
		}
	}
	switch {
	case p.DeletionTimestamp != nil:
		return "is being deleted"
	case ready:
		return ""
	case unscheduled != "":
		return "is not scheduled: " + unscheduled
	}
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if why := containerTrouble(s); why != "" {
			return "is not Ready: container " + s.Name + " " + why
		}
	}
	if p.Status.Message != "" {
		return "is not Ready: " + p.Status.Message
	}
	return "is not Ready: " + cmp.Or(p.Status.Reason, strings.ToLower(string(p.Status.Phase)), "not started")
}

// containerTrouble says why a container is not ready. It is empty if the container is ready or exited with code 0.
func containerTrouble(s corev1.ContainerStatus) string {
	ended := func(t *corev1.ContainerStateTerminated) string {
		return strings.TrimSuffix(fmt.Sprintf("ended with exit code %d: %s", t.ExitCode,
			truncate(strings.TrimSpace(cmp.Or(t.Message, t.Reason)))), ": ")
	}
	switch {
	case s.Ready:
		return ""
	case s.State.Waiting != nil && s.LastTerminationState.Terminated != nil:
		return s.State.Waiting.Reason + ", last " + ended(s.LastTerminationState.Terminated)
	case s.State.Waiting != nil && s.State.Waiting.Message != "":
		return s.State.Waiting.Reason + ": " + listing.Cut(strings.TrimSpace(s.State.Waiting.Message), maxLine)
	case s.State.Waiting != nil:
		return cmp.Or(s.State.Waiting.Reason, "has not started")
	case s.State.Terminated != nil && s.State.Terminated.ExitCode != 0:
		return ended(s.State.Terminated)
	case s.State.Running != nil && s.Started != nil && !*s.Started:
		return "is running, but its startup probe has not succeeded yet"
	case s.State.Running != nil:
		return "is running, but its readiness probe fails"
	}
	return ""
}
