package kube

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
)

// Apply applies obj server-side. Fields that drover set earlier and that obj no longer has are
// removed; fields set by others stay. It returns an error if the object is being deleted.
func (c *Client) Apply(ctx context.Context, obj *unstructured.Unstructured) error {
	key := KeyOf(obj)
	target, err := c.target(ctx, Ref{Key: key, Version: obj.GroupVersionKind().Version}, time.Now())
	if err != nil {
		return fmt.Errorf("apply %s: %w", key, err)
	}
	now, err := apply(ctx, target, obj, nil)
	if err != nil {
		return fmt.Errorf("apply %s: %w", key, redactSecret(key, err))
	}
	if now.GetDeletionTimestamp() != nil {
		return fmt.Errorf("apply %s: it is being deleted", key)
	}
	if key.Kind == "CustomResourceDefinition" {
		c.kinds.changed() // the cached preferred API versions may be outdated
	}
	return nil
}

// Delete deletes an object and, in the background, its dependents. It returns nil if the object is
// already gone, or if the API does not serve its kind.
func (c *Client) Delete(ctx context.Context, ref Ref) error {
	target, err := c.target(ctx, ref, time.Now())
	var unknown *UnknownKindError
	if errors.As(err, &unknown) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("delete %s: %w", ref.Key, err)
	}
	background := metav1.DeletePropagationBackground
	options := metav1.DeleteOptions{PropagationPolicy: &background}
	if ref.UID != "" {
		options.Preconditions = &metav1.Preconditions{UID: &ref.UID}
	}
	if err := target.Delete(ctx, ref.Name, options); err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete %s: %w", ref.Key, err)
	}
	if ref.Kind == "CustomResourceDefinition" {
		c.kinds.forget()
	}
	return nil
}

// target returns the dynamic client for an object. An unknown kind refreshes the discovery cache, unless that was
// already done after since. A missing namespace is an error and never means "default".
func (c *Client) target(ctx context.Context, ref Ref, since time.Time) (dynamic.ResourceInterface, error) {
	r, err := c.kinds.find(ctx, ref.gvk(), since)
	switch {
	case err != nil:
		return nil, err
	case ref.Name == "":
		return nil, fmt.Errorf("%s has no name", ref.Kind)
	case r.namespaced && ref.Namespace == "":
		return nil, fmt.Errorf("%s needs a namespace", ref.Key)
	case !r.namespaced && ref.Namespace != "":
		return nil, fmt.Errorf("%s has a namespace, but its kind is cluster-scoped", ref.Key)
	case r.namespaced:
		return c.dynamic.Resource(r.gvr).Namespace(ref.Namespace), nil
	}
	return c.dynamic.Resource(r.gvr), nil
}

// apply sends a server-side apply that takes over conflicting fields from other field managers.
func apply(ctx context.Context, to dynamic.ResourceInterface, obj *unstructured.Unstructured, dryRun []string) (*unstructured.Unstructured, error) {
	body, err := obj.MarshalJSON()
	if err != nil {
		return nil, err
	}
	force := true
	return to.Patch(ctx, obj.GetName(), types.ApplyPatchType, body,
		metav1.PatchOptions{FieldManager: FieldManager, Force: &force, DryRun: dryRun})
}

// redactSecret removes the API's message from an error about a Secret, because the API quotes invalid
// values. The type and the reason of the error stay.
func redactSecret(k Key, err error) error {
	var status *apierrors.StatusError
	if !isSecret(k) || !errors.As(err, &status) {
		return err
	}
	hidden := *status
	hidden.ErrStatus.Message = fmt.Sprintf("%s (%d); the API's message is omitted because it may quote the Secret",
		strings.ToLower(string(status.ErrStatus.Reason)), status.ErrStatus.Code)
	hidden.ErrStatus.Details = nil
	return &hidden
}

func isSecret(k Key) bool { return k.Group == "" && k.Kind == "Secret" }
