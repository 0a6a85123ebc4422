package kube

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// unverifiedAnnotation marks a node that drover created and on which no test pod has been reached over the
// network yet. It is set when the Node is created and removed after a successful check, so that a later run
// repeats a check that was interrupted or failed. Nodes without it need no check.
const unverifiedAnnotation = "drover.io/unproven"

// HoldTaint is the key of the NoSchedule taint that such a node has if it joins a running cluster. The test must need
// no pod that the taint keeps away: calico-node and the test pod tolerate all taints, and CoreDNS may be missing.
const HoldTaint = "drover.io/unproven"

func isHoldTaint(t corev1.Taint) bool { return t.Key == HoldTaint }

func held(n *corev1.Node) bool { return n != nil && slices.ContainsFunc(n.Spec.Taints, isHoldTaint) }

// markUnverified marks a Node as not verified. If n.Held is set, it also adds HoldTaint, the label that keeps the node
// from announcing Service addresses over BGP, and excludedAnnotation, which lets drover remove that label later. If
// the Node already has the label, the operator wants it permanently, so the annotation is left out.
func (n Node) markUnverified(fresh *corev1.Node) {
	if !n.Unverified {
		return
	}
	fresh.Annotations[unverifiedAnnotation] = "true"
	if !n.Held || held(fresh) {
		return
	}
	fresh.Spec.Taints = append(fresh.Spec.Taints, corev1.Taint{Key: HoldTaint, Effect: corev1.TaintEffectNoSchedule})
	if _, own := fresh.Labels[corev1.LabelNodeExcludeBalancers]; !own {
		fresh.Labels[corev1.LabelNodeExcludeBalancers] = "true"
		fresh.Annotations[excludedAnnotation] = "true"
	}
}

// Unverified reports whether drover created a node that has not been verified yet. An older drover that verifies a node
// leaves the taint, so that counts too.
func (n Nodes) Unverified(name string) bool {
	return n.Held(name) || n[name] != nil && n[name].Annotations[unverifiedAnnotation] != ""
}

// Held reports whether a node has HoldTaint.
func (n Nodes) Held(name string) bool { return held(n[name]) }

// Held reports whether a node has HoldTaint.
func (l Load) Held(name string) bool {
	return slices.ContainsFunc(l.Nodes, func(n corev1.Node) bool { return n.Name == name && held(&n) })
}

// Admit ends the hold of a node: with one write it takes pods and announces Service addresses. A list of taints can
// only be written whole, so it fails with a conflict if another client changes the Node meanwhile.
func (c *Client) Admit(ctx context.Context, name string) error {
	have, err := c.typed.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("get Node %s: %w", name, err)
	}
	want := have.DeepCopy()
	if want.Spec.Taints = slices.DeleteFunc(want.Spec.Taints, isHoldTaint); len(want.Spec.Taints) == 0 {
		want.Spec.Taints = nil // which deletes the field
	}
	if want.Annotations[excludedAnnotation] != "" {
		delete(want.Annotations, excludedAnnotation)
		delete(want.Labels, corev1.LabelNodeExcludeBalancers)
	}
	if err := c.patchNode(ctx, have, want); err != nil {
		return fmt.Errorf("change Node %s: %w", name, err)
	}
	return nil
}

// GetNode reads a single node. The result is empty if it does not exist.
func (c *Client) GetNode(ctx context.Context, name string) (Nodes, error) {
	return c.nodes(ctx, []Node{{Name: name}})
}

// MarkVerified removes unverifiedAnnotation from a node whose test pod has been reached.
func (c *Client) MarkVerified(ctx context.Context, name string) error {
	return c.patchUse(ctx, name, map[string]any{"metadata": map[string]any{"annotations": map[string]any{unverifiedAnnotation: nil}}})
}
