package kube

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/listing"
)

// Drain holds the options for draining a node, named after the flags of kubectl drain. kubectl's drain library
// is not used, because it would double drover's memory use.
type Drain struct {
	Force           bool   // also pods without a controller, which are not recreated
	DeleteEmptyDir  bool   // also pods with emptyDir volumes, whose data is lost
	DisableEviction bool   // delete pods instead of evicting them; this ignores disruption budgets
	GraceSeconds    *int64 // seconds that a pod has to terminate; nil means the pod's own grace period
	// Dead means that the host is gone: no kubelet can terminate pods there. They are deleted from
	// the API immediately.
	Dead bool
}

// Leaving lists the pods that a drain evicts from the nodes: all except DaemonSet pods and static
// pods.
func (c *Client) Leaving(ctx context.Context, nodes ...string) ([]corev1.Pod, error) {
	pods, err := c.PodsOn(ctx, nodes...)
	return slices.DeleteFunc(pods, func(p corev1.Pod) bool { return !evictable(&p) }), err
}

// PodsOn lists all pods on nodes.
func (c *Client) PodsOn(ctx context.Context, nodes ...string) ([]corev1.Pod, error) {
	var out []corev1.Pod
	for _, name := range nodes {
		pods, err := listAll[corev1.Pod](ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + name}, c.typed.CoreV1().Pods(metav1.NamespaceAll).List)
		if err != nil {
			return nil, fmt.Errorf("list the pods on %s: %w", name, err)
		}
		out = append(out, pods...)
	}
	return out, nil
}

// DeletePodsOf deletes the orphaned pods of a deleted node from the API. It returns an error until none is left;
// call it again until it returns nil.
func (c *Client) DeletePodsOf(ctx context.Context, node string) error {
	pods, err := c.PodsOn(ctx, node)
	if err != nil {
		return err
	}
	var left []string
	for i := range pods {
		p := &pods[i]
		if err := c.evict(ctx, p, Drain{Dead: true}); err != nil {
			left = append(left, fmt.Sprintf("pod %s: %v", podName(p), err))
			continue
		}
		left = append(left, fmt.Sprintf("pod %s %s", podName(p), waitingFor(p, time.Now())))
	}
	return notReady(left)
}

// evictable reports whether a drain evicts the pod. DaemonSet pods and static pods (mirror pods) stay.
func evictable(p *corev1.Pod) bool {
	if _, shadow := p.Annotations[corev1.MirrorPodAnnotationKey]; shadow {
		return false
	}
	by := metav1.GetControllerOf(p)
	return by == nil || by.Kind != "DaemonSet" && by.Kind != "Node"
}

// Problems returns the reasons not to drain these pods, each with the flag that overrides it. Pods that drover itself
// applied never block a drain, and neither do the pods of a dead host.
func (d Drain) Problems(pods []corev1.Pod) diag.Problems {
	if d.Dead {
		return nil
	}
	var alone, local []string
	for i := range pods {
		p := &pods[i]
		if finished(p) || p.DeletionTimestamp != nil || appliedByDrover(p) {
			continue
		}
		if metav1.GetControllerOf(p) == nil {
			alone = append(alone, podName(p))
		}
		if slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool { return v.EmptyDir != nil }) {
			local = append(local, podName(p))
		}
	}
	var out diag.Problems
	if len(alone) > 0 && !d.Force {
		out = append(out, diag.Problem{Summary: "these pods have no controller that would recreate them: " + firstFew(alone), Override: "--force"})
	}
	if len(local) > 0 && !d.DeleteEmptyDir {
		out = append(out, diag.Problem{Summary: "these pods would lose the data in their emptyDir volumes: " + firstFew(local), Override: "--delete-emptydir-data"})
	}
	return out
}

// DrainBlockedError says why a drain was refused.
type DrainBlockedError struct{ Problems diag.Problems }

func (e *DrainBlockedError) Error() string {
	var words []string
	for _, p := range e.Problems {
		words = append(words, p.Text())
	}
	return strings.Join(words, "; ")
}

// Drain evicts the pods of a node and returns nil when none is left. Until then it returns a
// *NotReadyError with each remaining pod and what blocks it. Call it again until it returns nil:
// evictions that a disruption budget refused are retried.
func (c *Client) Drain(ctx context.Context, node string, d Drain) error {
	pods, err := c.Leaving(ctx, node)
	if err != nil {
		return err
	}
	if problems := d.Problems(pods); len(problems) > 0 {
		return &DrainBlockedError{problems}
	}
	var left []string
	for i := range pods {
		p := &pods[i]
		if p.DeletionTimestamp == nil || d.Dead {
			if err := c.evict(ctx, p, d); err != nil {
				left = append(left, fmt.Sprintf("pod %s: %v", podName(p), err))
				continue
			}
		}
		left = append(left, fmt.Sprintf("pod %s %s", podName(p), waitingFor(p, time.Now())))
	}
	return notReady(left)
}

// evict evicts or deletes one pod. It returns nil if the pod is gone or was replaced.
func (c *Client) evict(ctx context.Context, p *corev1.Pod, d Drain) error {
	uid := p.UID
	options := metav1.DeleteOptions{GracePeriodSeconds: d.GraceSeconds, Preconditions: &metav1.Preconditions{UID: &uid}}
	if d.Dead {
		options.GracePeriodSeconds = new(int64)
	}
	var err error
	if d.Dead || d.DisableEviction {
		err = c.typed.CoreV1().Pods(p.Namespace).Delete(ctx, p.Name, options)
	} else {
		err = c.typed.PolicyV1().Evictions(p.Namespace).Evict(ctx, &policyv1.Eviction{
			ObjectMeta: metav1.ObjectMeta{Name: p.Name, Namespace: p.Namespace}, DeleteOptions: &options,
		})
	}
	switch {
	case err == nil, apierrors.IsNotFound(err), apierrors.IsConflict(err):
		return nil
	case apierrors.IsTooManyRequests(err):
		return errors.New(budgetReason(err))
	}
	return err
}

// budgetReason returns why a disruption budget refused an eviction.
func budgetReason(err error) string {
	var status apierrors.APIStatus
	if errors.As(err, &status) && status.Status().Details != nil {
		for _, cause := range status.Status().Details.Causes {
			if cause.Type == policyv1.DisruptionBudgetCause && cause.Message != "" {
				return strings.TrimSuffix(strings.ToLower(cause.Message[:1])+cause.Message[1:], ".")
			}
		}
	}
	return err.Error()
}

// waitingFor says what blocks the termination of a pod.
func waitingFor(p *corev1.Pod, now time.Time) string {
	if p.DeletionTimestamp == nil {
		return "is about to terminate"
	}
	late := now.Sub(p.DeletionTimestamp.Time)
	running := runningContainers(p)
	switch {
	case late <= 0:
		return fmt.Sprintf("is terminating and has %s left to do so", (-late).Round(time.Second))
	case len(running) > 0:
		return fmt.Sprintf("should have terminated %s ago; according to the kubelet, these containers still run: %s", late.Round(time.Second), strings.Join(running, ", "))
	case len(p.Finalizers) > 0:
		return fmt.Sprintf("has terminated, but its finalizers block its deletion: %s", strings.Join(p.Finalizers, ", "))
	}
	why := fmt.Sprintf("should have been deleted %s ago, but the kubelet has not removed it", late.Round(time.Second))
	if volumes := mountedVolumes(p); len(volumes) > 0 {
		why += "; volumes that may fail to unmount: " + strings.Join(volumes, ", ")
	}
	return why
}

func runningContainers(p *corev1.Pod) []string {
	var out []string
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if s.State.Running != nil {
			out = append(out, s.Name)
		}
	}
	return out
}

// mountedVolumes lists the volumes that the host must unmount.
func mountedVolumes(p *corev1.Pod) []string {
	var out []string
	for _, v := range p.Spec.Volumes {
		switch {
		case v.PersistentVolumeClaim != nil:
			out = append(out, v.Name+" (claim "+v.PersistentVolumeClaim.ClaimName+")")
		case v.NFS != nil:
			out = append(out, v.Name+" (nfs "+v.NFS.Server+":"+v.NFS.Path+")")
		case v.CSI != nil:
			out = append(out, v.Name+" ("+v.CSI.Driver+")")
		}
	}
	return out
}

// finished reports whether all containers of a pod have terminated for good.
func finished(p *corev1.Pod) bool {
	return p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
}

func podName(p *corev1.Pod) string { return p.Namespace + "/" + p.Name }

// firstFew lists the first few of many names.
func firstFew(names []string) string { return listing.Short(names, 5) }
