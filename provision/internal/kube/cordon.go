package kube

import (
	"context"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// excludedAnnotation marks nodes on which drover set the label exclude-from-external-load-balancers, which
// stops Calico from announcing Service addresses from the node over BGP. drover does not remove that label
// unless it set it.
const excludedAnnotation = "drover.io/excluded"

// removingAnnotation marks nodes that drover cordoned in order to remove them. It identifies an interrupted removal
// even if another client had set the exclusion label, so that the node has no excludedAnnotation.
const removingAnnotation = "drover.io/leaving"

// Cordon cordons a node or, if yes is false, uncordons it. Either way it clears removingAnnotation.
func (c *Client) Cordon(ctx context.Context, name string, yes bool) error {
	var value any
	if yes {
		value = true
	}
	return c.patchUse(ctx, name, map[string]any{
		"spec":     map[string]any{"unschedulable": value},
		"metadata": map[string]any{"annotations": map[string]any{removingAnnotation: nil}},
	})
}

// CordonToRemove cordons a node that is to be removed and marks it.
func (c *Client) CordonToRemove(ctx context.Context, name string) error {
	return c.patchUse(ctx, name, map[string]any{
		"spec":     map[string]any{"unschedulable": true},
		"metadata": map[string]any{"annotations": map[string]any{removingAnnotation: "true"}},
	})
}

// drainManager is the field manager by which DrainMembers marks a Node, as an owner of spec.unschedulable. The API
// server drops it when any client uncordons the node. An annotation would outlast `kubectl uncordon`, and make a
// drain of the next `kubectl cordon`.
const drainManager = "drover-bigip-drain"

// DrainMembers asks the controller to drain a node's members on the BIG-IPs, until the node is uncordoned. It also
// cordons the node. It does nothing if there is no such Node.
func (c *Client) DrainMembers(ctx context.Context, name string) error {
	state, err := c.NodeState(ctx, name)
	if err != nil || !state.Exists() || state.MembersDrained {
		return err
	}
	// With the UID, a Node that was deleted meanwhile is not created.
	patch := fmt.Appendf(nil, `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": %q, "uid": %q}, "spec": {"unschedulable": true}}`, name, state.UID)
	if _, err := c.typed.CoreV1().Nodes().Patch(ctx, name, types.ApplyPatchType, patch, metav1.PatchOptions{FieldManager: drainManager}); err != nil {
		return fmt.Errorf("change Node %s: %w", name, err)
	}
	return nil
}

// Exclude stops the announcement of service addresses from a node.
func (c *Client) Exclude(ctx context.Context, name string) error {
	return c.patchUse(ctx, name, map[string]any{"metadata": map[string]any{
		"labels":      map[string]any{corev1.LabelNodeExcludeBalancers: "true"},
		"annotations": map[string]any{excludedAnnotation: "true"},
	}})
}

// Include reverts Exclude. It does nothing unless drover set the label.
func (c *Client) Include(ctx context.Context, name string) error {
	n, err := c.typed.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) || err == nil && n.Annotations[excludedAnnotation] == "" {
		return nil
	}
	if err != nil {
		return fmt.Errorf("get Node %s: %w", name, err)
	}
	return c.patchUse(ctx, name, map[string]any{"metadata": map[string]any{
		"labels":      map[string]any{corev1.LabelNodeExcludeBalancers: nil},
		"annotations": map[string]any{excludedAnnotation: nil},
	}})
}

// ExcludedByDrover reports whether drover stopped a node from announcing Service addresses.
func (c *Client) ExcludedByDrover(ctx context.Context, name string) (bool, error) {
	n, err := c.typed.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("get Node %s: %w", name, err)
	}
	return n.Annotations[excludedAnnotation] != "", nil
}

// patchUse applies a JSON merge patch to a Node. A nil value deletes a field.
func (c *Client) patchUse(ctx context.Context, name string, change map[string]any) error {
	patch, err := json.Marshal(change)
	if err != nil {
		return err
	}
	_, err = c.typed.CoreV1().Nodes().Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: FieldManager})
	if err != nil {
		return fmt.Errorf("change Node %s: %w", name, err)
	}
	return nil
}
