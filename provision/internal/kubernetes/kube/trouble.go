package kube

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/droverctl/drover/provision/listing"
)

// This file finds unready pods and collects their events and logs, for error messages.

// UnreadyPod is a pod that is not ready.
type UnreadyPod struct {
	Namespace, Name, Node string
	Why                   string // such as "is not scheduled: …"
	Container             string // the failing container, if it ever ran and so has a log
}

// UnreadyPods lists the unready pods of the Deployments and DaemonSets in keys. If node is not empty, only the
// pods on that node are listed.
func (c *Client) UnreadyPods(ctx context.Context, node string, keys ...Key) ([]UnreadyPod, error) {
	pods, err := c.listUnready(ctx, node, keys...)
	var out []UnreadyPod
	for i := range pods {
		p := &pods[i]
		failed, _ := failedContainer(p)
		out = append(out, UnreadyPod{p.Namespace, p.Name, p.Spec.NodeName, podTrouble(p), failed.Name})
	}
	return out, err
}

func (c *Client) listUnready(ctx context.Context, node string, keys ...Key) ([]corev1.Pod, error) {
	var out []corev1.Pod
	for _, k := range keys {
		selector, err := c.selector(ctx, k)
		if err != nil {
			return out, fmt.Errorf("get %s: %w", k, err)
		}
		pods, err := c.typed.CoreV1().Pods(k.Namespace).List(ctx, metav1.ListOptions{LabelSelector: metav1.FormatLabelSelector(selector)})
		if err != nil {
			return out, fmt.Errorf("list the pods of %s: %w", k, err)
		}
		for i := range pods.Items {
			if p := &pods.Items[i]; k.owns(p) && podTrouble(p) != "" && (node == "" || p.Spec.NodeName == node) {
				out = append(out, *p)
			}
		}
	}
	return out, nil
}

// stuck reports whether a container waits for something that does not resolve by itself, such as an image
// that cannot be pulled.
func stuck(p *corev1.Pod) bool {
	return slices.ContainsFunc(slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses), func(s corev1.ContainerStatus) bool {
		w := s.State.Waiting
		return w != nil && !slices.Contains([]string{"", "ContainerCreating", "PodInitializing"}, w.Reason)
	})
}

func (c *Client) selector(ctx context.Context, k Key) (*metav1.LabelSelector, error) {
	switch k.Kind {
	case "Deployment":
		d, err := c.typed.AppsV1().Deployments(k.Namespace).Get(ctx, k.Name, metav1.GetOptions{})
		if err != nil {
			return nil, err
		}
		return d.Spec.Selector, nil
	case "DaemonSet":
		d, err := c.typed.AppsV1().DaemonSets(k.Namespace).Get(ctx, k.Name, metav1.GetOptions{})
		if err != nil {
			return nil, err
		}
		return d.Spec.Selector, nil
	}
	return nil, fmt.Errorf("%s is neither a Deployment nor a DaemonSet", k.Kind)
}

const (
	maxEvents = 8 // how many of a pod's latest events are shown
	// logLines is how many lines of a container's log are read.
	logLines = 10
	// maxLine is the length to which event messages and log lines are truncated.
	maxLine = 400
)

// Evidence returns diagnostics for an unready pod: its state, its latest events (oldest first), and the end of
// the failing container's log.
func (c *Client) Evidence(ctx context.Context, namespace, name string) ([]string, error) {
	pod, err := c.typed.CoreV1().Pods(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("get pod %s/%s: %w", namespace, name, err)
	}
	var out []string
	if why := podTrouble(pod); why != "" {
		out = append(out, "it "+why)
	}
	events, err := c.eventsOf(ctx, pod)
	if err != nil {
		return out, err
	}
	for _, e := range events[max(0, len(events)-maxEvents):] {
		out = append(out, fmt.Sprintf("%s %s: %s", e.Type, e.Reason, listing.Cut(strings.TrimSpace(e.Message), maxLine)))
	}
	return append(out, c.containerLog(ctx, pod)...), nil
}

// eventTime returns when an event last occurred. Events of the new API only have EventTime.
func eventTime(e corev1.Event) metav1.Time {
	if e.LastTimestamp.IsZero() {
		return metav1.NewTime(e.EventTime.Time)
	}
	return e.LastTimestamp
}

// failedContainer returns the container that keeps a pod from being ready, if that container ever ran.
func failedContainer(pod *corev1.Pod) (_ corev1.ContainerStatus, found bool) {
	for _, s := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		ran := s.LastTerminationState.Terminated != nil || s.State.Running != nil || s.State.Terminated != nil
		if ran && containerTrouble(s) != "" {
			return s, true
		}
	}
	return corev1.ContainerStatus{}, false
}

// containerLog returns the end of the log of the container that keeps a pod from being ready, if that
// container ever ran.
func (c *Client) containerLog(ctx context.Context, pod *corev1.Pod) []string {
	s, found := failedContainer(pod)
	if !found {
		return nil
	}
	lines := int64(logLines)
	raw, err := c.typed.CoreV1().Pods(pod.Namespace).GetLogs(pod.Name, &corev1.PodLogOptions{
		Container: s.Name, TailLines: &lines, Previous: s.LastTerminationState.Terminated != nil && s.State.Waiting != nil,
	}).Do(ctx).Raw()
	if err != nil {
		return []string{fmt.Sprintf("cannot read the log of container %s: %v", s.Name, err)}
	}
	out := []string{"the end of the log of container " + s.Name + ":"}
	for line := range strings.Lines(cmp.Or(strings.TrimSpace(string(raw)), "(empty)")) {
		out = append(out, "  "+listing.Cut(strings.TrimRight(line, "\n"), maxLine))
	}
	return out
}
