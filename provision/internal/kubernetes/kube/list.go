package kube

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/pager"
)

// Get returns an object, or nil if the object or its kind does not exist.
func (c *Client) Get(ctx context.Context, ref Ref) (*unstructured.Unstructured, error) {
	target, err := c.target(ctx, ref, time.Now())
	var unknown *UnknownKindError
	if errors.As(err, &unknown) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("get %s: %w", ref.Key, err)
	}
	obj, err := target.Get(ctx, ref.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("get %s: %w", ref.Key, redactSecret(ref.Key, err))
	}
	return obj, nil
}

// List lists all objects of a kind in all namespaces. It returns none if the API does not serve the
// kind.
func (c *Client) List(ctx context.Context, kind schema.GroupKind) ([]unstructured.Unstructured, error) {
	r, err := c.kinds.find(ctx, kind.WithVersion(""), time.Now())
	var unknown *UnknownKindError
	if errors.As(err, &unknown) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", kind, err)
	}
	all, err := listAll[unstructured.Unstructured](ctx, metav1.ListOptions{}, c.dynamic.Resource(r.gvr).List)
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", kind, err)
	}
	return all, nil
}

// pageSize limits one page of a list.
const pageSize = 500

// listAll returns the items of all pages of a list. T is the type of the items of L.
func listAll[T any, L runtime.Object](ctx context.Context, options metav1.ListOptions, list func(context.Context, metav1.ListOptions) (L, error)) ([]T, error) {
	pages := pager.New(func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return list(ctx, o) })
	pages.PageSize = pageSize
	var all []T
	err := pages.EachListItem(ctx, options, func(item runtime.Object) error {
		all = append(all, *any(item).(*T))
		return nil
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}
