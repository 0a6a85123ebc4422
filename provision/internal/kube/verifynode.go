package kube

import (
	"context"

	corev1 "k8s.io/api/core/v1"
)

// unverifiedAnnotation marks a node that drover created and on which no test pod has been reached over the
// network yet. It is set when the Node is created and removed after a successful check, so that a later run
// repeats a check that was interrupted or failed. Nodes without it need no check.
const unverifiedAnnotation = "drover.io/unproven"

// markUnverified marks a new Node as not verified. If n.Excluded is set, it also adds the label that keeps the node
// from announcing Service addresses over BGP, and excludedAnnotation, which lets drover remove that label later. If
// n.Labels already has the label, the operator wants it permanently, so the annotation is left out.
func (n Node) markUnverified(fresh *corev1.Node) {
	if !n.Unverified {
		return
	}
	fresh.Annotations[unverifiedAnnotation] = "true"
	if _, own := n.Labels[corev1.LabelNodeExcludeBalancers]; n.Excluded && !own {
		fresh.Labels[corev1.LabelNodeExcludeBalancers] = "true"
		fresh.Annotations[excludedAnnotation] = "true"
	}
}

// Unverified reports whether drover created a node that has not been verified yet.
func (n Nodes) Unverified(name string) bool {
	return n[name] != nil && n[name].Annotations[unverifiedAnnotation] != ""
}

// Excluded reports whether drover stopped a node from announcing Service addresses.
func (n Nodes) Excluded(name string) bool {
	return n[name] != nil && n[name].Annotations[excludedAnnotation] != ""
}

// GetNode reads a single node. The result is empty if it does not exist.
func (c *Client) GetNode(ctx context.Context, name string) (Nodes, error) {
	return c.nodes(ctx, []Node{{Name: name}})
}

// MarkVerified removes unverifiedAnnotation from a node whose test pod has been reached.
func (c *Client) MarkVerified(ctx context.Context, name string) error {
	return c.patchUse(ctx, name, map[string]any{"metadata": map[string]any{"annotations": map[string]any{unverifiedAnnotation: nil}}})
}
