package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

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

// Cordon cordons a node or, if yes is false, uncordons it. Either way it clears removingAnnotation, and an upgrade no
// longer uncordons the node.
func (c *Client) Cordon(ctx context.Context, name string, yes bool) error {
	var value any
	if yes {
		value = true
		state, err := c.NodeState(ctx, name)
		if err == nil && state.CordonedFor == Upgrade {
			err = c.cordonAs(ctx, state, operatorManager)
		}
		if err != nil {
			return err
		}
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

// upgradeManager is the field manager by which CordonToUpgrade marks a Node, in the same way. operatorManager marks one
// that the operator has then cordoned as well.
const upgradeManager, operatorManager = "drover-upgrade", "drover-cordon"

// Purpose is why drover cordoned a node.
type Purpose string

// The purposes.
const (
	Removal Purpose = "removal"
	Upgrade Purpose = "upgrade"
)

func cordonedFor(n *corev1.Node) Purpose {
	switch {
	case n.Spec.Unschedulable && n.Annotations[removingAnnotation] != "":
		return Removal
	case cordonedBy(n, upgradeManager) && !cordonedBy(n, operatorManager):
		return Upgrade
	}
	return ""
}

func cordonedBy(n *corev1.Node, manager string) bool {
	return n.Spec.Unschedulable && slices.ContainsFunc(n.ManagedFields, func(e metav1.ManagedFieldsEntry) bool { return e.Manager == manager })
}

// isCordonTaint reports whether a taint is the one that the controller manager gives a cordoned node.
func isCordonTaint(t corev1.Taint) bool { return t.Key == corev1.TaintNodeUnschedulable }

// DrainMembers asks the controller to drain a node's members on the BIG-IPs, until the node is uncordoned. It also
// cordons the node. It does nothing if there is no such Node.
func (c *Client) DrainMembers(ctx context.Context, name string) error {
	state, err := c.NodeState(ctx, name)
	if err != nil || !state.Exists() || state.MembersDrained {
		return err
	}
	return c.cordonAs(ctx, state, drainManager)
}

// CordonToUpgrade cordons a node and marks it, so that the upgrade uncordons it afterwards. A node that is cordoned
// already gets no mark.
func (c *Client) CordonToUpgrade(ctx context.Context, name string) error {
	state, err := c.NodeState(ctx, name)
	if err != nil || state.Cordoned {
		return err
	}
	return c.cordonAs(ctx, state, upgradeManager)
}

// cordonAs cordons a node in the name of a field manager.
func (c *Client) cordonAs(ctx context.Context, node NodeState, manager string) error {
	// With the UID, a Node that was deleted meanwhile is not created.
	patch := fmt.Appendf(nil, `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": %q, "uid": %q}, "spec": {"unschedulable": true}}`, node.Name, node.UID)
	if _, err := c.typed.CoreV1().Nodes().Patch(ctx, node.Name, types.ApplyPatchType, patch, metav1.PatchOptions{FieldManager: manager}); err != nil {
		return fmt.Errorf("change Node %s: %w", node.Name, err)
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

// Include reverts Exclude. It does nothing unless ExcludedByDrover.
func (c *Client) Include(ctx context.Context, name string) error {
	if ours, err := c.ExcludedByDrover(ctx, name); err != nil || !ours {
		return err
	}
	return c.patchUse(ctx, name, map[string]any{"metadata": map[string]any{
		"labels":      map[string]any{corev1.LabelNodeExcludeBalancers: nil},
		"annotations": map[string]any{excludedAnnotation: nil},
	}})
}

// ExcludedByDrover reports whether drover stopped a node from announcing Service addresses. The hold of a new node
// does not count: only Admit ends that.
func (c *Client) ExcludedByDrover(ctx context.Context, name string) (bool, error) {
	n, err := c.typed.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("get Node %s: %w", name, err)
	}
	return n.Annotations[excludedAnnotation] != "" && !held(n), nil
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
