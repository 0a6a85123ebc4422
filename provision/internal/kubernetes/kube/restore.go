package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// RestoreManager is the field manager of objects that were restored from a backup. They are the users', not drover's.
const RestoreManager = "drover-restore"

// Restore creates an object or, if it has a resourceVersion, replaces that version of it.
func (c *Client) Restore(ctx context.Context, obj *unstructured.Unstructured) error {
	key := KeyOf(obj)
	target, err := c.target(ctx, Ref{Key: key, Version: obj.GroupVersionKind().Version}, time.Now())
	switch {
	case err != nil:
	case obj.GetResourceVersion() == "":
		_, err = target.Create(ctx, obj, metav1.CreateOptions{FieldManager: RestoreManager})
	default:
		_, err = target.Update(ctx, obj, metav1.UpdateOptions{FieldManager: RestoreManager})
	}
	if err != nil {
		return fmt.Errorf("restore %s: %w", key, redactSecret(key, err))
	}
	return nil
}

// SetManagers replaces the record of who has set which fields of an object. It does nothing for an empty list.
func (c *Client) SetManagers(ctx context.Context, ref Ref, managers []metav1.ManagedFieldsEntry) error {
	if len(managers) == 0 {
		return nil
	}
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"managedFields": managers}})
	if err != nil {
		return err
	}
	target, err := c.target(ctx, ref, time.Now())
	if err == nil {
		_, err = target.Patch(ctx, ref.Name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: RestoreManager})
	}
	if err != nil {
		return fmt.Errorf("set the field managers of %s: %w", ref.Key, redactSecret(ref.Key, err))
	}
	return nil
}

// In lists the objects of a kind in a namespace, or all for "". served is false if the API does not serve that version
// of the kind.
func (c *Client) In(ctx context.Context, namespace string, kind schema.GroupVersionKind) (all []unstructured.Unstructured, served bool, _ error) {
	r, err := c.kinds.find(ctx, kind, time.Now())
	if errors.As(err, new(*UnknownKindError)) {
		return nil, false, nil
	}
	if !r.namespaced {
		namespace = ""
	}
	if err == nil {
		all, err = listAll[unstructured.Unstructured](ctx, metav1.ListOptions{}, c.dynamic.Resource(r.gvr).Namespace(namespace).List)
	}
	if err != nil {
		return nil, false, fmt.Errorf("list %s: %w", kind.GroupKind(), err)
	}
	return all, true, nil
}
