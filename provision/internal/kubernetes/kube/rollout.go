package kube

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// RolledOut returns nil if all pods of each Deployment and DaemonSet are updated and available.
// Pods on nodes in down are not waited for: their status in the API is outdated, and they are
// rescheduled only minutes later. Nor are pods on nodes that are not among hosts, unless that is nil.
func (c *Client) RolledOut(ctx context.Context, hosts, down []string, keys ...Key) error {
	var bad []string
	for _, k := range keys {
		down := down
		why, err := c.rollout(ctx, k, down)
		if err == nil && why != "" && hosts != nil {
			if others := c.unreadyElsewhere(ctx, k, slices.Concat(hosts, down)); len(others) > 0 {
				down = slices.Concat(down, others)
				why, err = c.rollout(ctx, k, down)
			}
		}
		switch {
		case apierrors.IsNotFound(err):
			bad = append(bad, k.String()+" is absent")
		case err != nil:
			return fmt.Errorf("get %s: %w", k, err)
		case why != "":
			bad = append(bad, k.String()+" "+why+c.unready(ctx, k, down))
		}
	}
	return notReady(bad)
}

// unreadyElsewhere returns the nodes, other than hosts, on which a pod of k is not ready. After an error there are none.
func (c *Client) unreadyElsewhere(ctx context.Context, k Key, hosts []string) (nodes []string) {
	pods, _ := c.listUnready(ctx, "", k)
	for _, p := range pods {
		if node := placeOf(&p); node != "" && !slices.Contains(hosts, node) && !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// placeOf returns the node that a pod is on or, as that of a DaemonSet, is made for; otherwise "".
func placeOf(p *corev1.Pod) string {
	if a := p.Spec.Affinity; p.Spec.NodeName == "" && a != nil && a.NodeAffinity != nil && a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution != nil {
		for _, term := range a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms {
			if f := term.MatchFields; len(f) == 1 && f[0].Operator == corev1.NodeSelectorOpIn && len(f[0].Values) == 1 {
				return f[0].Values[0]
			}
		}
	}
	return p.Spec.NodeName
}

// owns reports whether a pod that the selector of the Deployment or DaemonSet k matches is k's. Others may use the same labels.
func (k Key) owns(p *corev1.Pod) bool {
	owner := metav1.GetControllerOf(p)
	return owner == nil || owner.Name == k.Name || owner.Name == k.Name+"-"+p.Labels[appsv1.DefaultDeploymentUniqueLabelKey]
}

// rollout says what the rollout of k still lacks. It is empty if the rollout is complete.
func (c *Client) rollout(ctx context.Context, k Key, down []string) (string, error) {
	switch k.Kind {
	case "Deployment":
		d, err := c.typed.AppsV1().Deployments(k.Namespace).Get(ctx, k.Name, metav1.GetOptions{})
		if err != nil {
			return "", err
		}
		lost, err := c.podsOnUnreachable(ctx, k, d.Spec.Selector, down)
		if err != nil {
			return "", err
		}
		return deploymentTrouble(d, lost), nil
	case "DaemonSet":
		d, err := c.typed.AppsV1().DaemonSets(k.Namespace).Get(ctx, k.Name, metav1.GetOptions{})
		if err != nil {
			return "", err
		}
		lost, err := c.podsOnUnreachable(ctx, k, d.Spec.Selector, down)
		if err != nil {
			return "", err
		}
		return daemonSetTrouble(d, lost), nil
	}
	return "", fmt.Errorf("%s has no rollout: it is neither a Deployment nor a DaemonSet", k.Kind)
}

// unreachablePods counts the pods on nodes that are down, as the API still reports them.
type unreachablePods struct {
	nodes     int32 // nodes that are down and have a Node object
	pods      int32 // pods on those nodes, except terminating ones
	available int32 // pods that the API still reports as available
	// unschedulable are pods that cannot be scheduled while those nodes are down, because of
	// anti-affinity or topology spread.
	unschedulable int32
}

func (c *Client) podsOnUnreachable(ctx context.Context, k Key, selector *metav1.LabelSelector, down []string) (unreachablePods, error) {
	var l unreachablePods
	if len(down) == 0 {
		return l, nil
	}
	names := make([]Node, len(down))
	for i, name := range down {
		names[i].Name = name
	}
	nodes, err := c.nodes(ctx, names)
	if err != nil {
		return l, fmt.Errorf("get nodes: %w", err)
	}
	for _, name := range down {
		if nodes[name] != nil {
			l.nodes++
		}
	}
	of, err := metav1.LabelSelectorAsSelector(selector)
	if err != nil {
		return l, err
	}
	pods, err := c.typed.CoreV1().Pods(k.Namespace).List(ctx, metav1.ListOptions{LabelSelector: of.String()})
	if err != nil {
		return l, err
	}
	for _, p := range pods.Items {
		if !k.owns(&p) {
			continue
		}
		if l.nodes > 0 && isUnschedulable(p) {
			l.unschedulable++
		}
		if !slices.Contains(down, p.Spec.NodeName) || p.DeletionTimestamp != nil || finished(&p) {
			continue // the pod is on a reachable node, or is already being replaced
		}
		l.pods++
		if slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
		}) {
			l.available++
		}
	}
	return l, nil
}

func isUnschedulable(p corev1.Pod) bool {
	return p.Spec.NodeName == "" && slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && c.Reason == corev1.PodReasonUnschedulable
	})
}

// deploymentTrouble says what a Deployment lacks. Pods that cannot be scheduled while nodes are
// down are not waited for if at least one pod is available.
func deploymentTrouble(d *appsv1.Deployment, l unreachablePods) string {
	want := int32(1)
	if d.Spec.Replicas != nil {
		want = *d.Spec.Replicas
	}
	available := d.Status.AvailableReplicas - l.available
	if available > 0 {
		l.pods += l.unschedulable
	}
	switch s := d.Status; {
	case s.ObservedGeneration < d.Generation:
		return "has not been processed by its controller yet"
	case s.UpdatedReplicas < want:
		return fmt.Sprintf("has %d of %d updated pods", s.UpdatedReplicas, want)
	case s.Replicas > s.UpdatedReplicas:
		return fmt.Sprintf("still has %d old pods", s.Replicas-s.UpdatedReplicas)
	case available < want-l.pods:
		return fmt.Sprintf("has %d of %d pods available", available, want-l.pods)
	}
	return ""
}

// daemonSetTrouble says what a DaemonSet lacks. It lowers the wanted number by the nodes that are down, not by the pods
// on them, because a node that never started may have no pod.
func daemonSetTrouble(d *appsv1.DaemonSet, l unreachablePods) string {
	want := d.Status.DesiredNumberScheduled - l.nodes
	switch s := d.Status; {
	case s.ObservedGeneration < d.Generation:
		return "has not been processed by its controller yet"
	case s.UpdatedNumberScheduled < want && l.nodes > 0:
		return fmt.Sprintf("has %d of %d updated pods, and updates no more while a node is down", s.UpdatedNumberScheduled, want)
	case s.UpdatedNumberScheduled < want:
		return fmt.Sprintf("has %d of %d updated pods", s.UpdatedNumberScheduled, want)
	case s.NumberAvailable-l.available < want:
		return fmt.Sprintf("has %d of %d pods available", s.NumberAvailable-l.available, want)
	}
	return ""
}
