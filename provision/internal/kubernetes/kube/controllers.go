package kube

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// controller follows owner references from ref, a pod's controller, up to the topmost owner, such as from a
// ReplicaSet to its Deployment. It stops early at an owner that no longer exists or is cluster-scoped.
func (c *Client) controller(ctx context.Context, namespace string, ref *metav1.OwnerReference) (owner, error) {
	since := time.Now() // refresh API discovery at most once during this walk
	visited := map[owner]bool{}
	for {
		found := owner{Kind: ref.Kind, Name: ref.Name}
		if visited[found] { // the API accepts objects that own each other
			return found, nil
		}
		visited[found] = true
		gv, err := schema.ParseGroupVersion(ref.APIVersion)
		if err != nil {
			return found, nil
		}
		r, err := c.kinds.find(ctx, gv.WithKind(ref.Kind), since)
		var unknown *UnknownKindError
		switch {
		case errors.As(err, &unknown):
			return found, nil // the kind is gone, but the pod still runs
		case err != nil:
			return owner{}, err
		case !r.namespaced:
			return found, nil
		}
		meta, err := c.metadata.Resource(r.gvr).Namespace(namespace).Get(ctx, ref.Name, metav1.GetOptions{})
		switch {
		case apierrors.IsNotFound(err):
			return found, nil
		case err != nil:
			return owner{}, fmt.Errorf("get %s %s/%s: %w", ref.Kind, namespace, ref.Name, err)
		}
		up := metav1.GetControllerOf(meta)
		if up == nil {
			found.ours = appliedByDrover(meta)
			return found, nil
		}
		ref = up
	}
}

// pods lists the pods that have not succeeded.
func (c *Client) pods(ctx context.Context, namespace string) ([]corev1.Pod, error) {
	pods, err := listAll[corev1.Pod](ctx, metav1.ListOptions{FieldSelector: "status.phase!=Succeeded"}, c.typed.CoreV1().Pods(namespace).List)
	if err != nil {
		return nil, fmt.Errorf("list pods: %w", err)
	}
	return pods, nil
}
