package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Owned lists the objects of the given kinds that drover created. With no kinds, it searches all kinds. An
// object counts only if drover's field manager set its managed-by label, so a label copied into another manifest
// is ignored. Kinds that the API does not serve are skipped.
func (c *Client) Owned(ctx context.Context, of ...schema.GroupKind) ([]Ref, error) {
	var found []schema.GroupVersionKind
	for _, gk := range of {
		found = append(found, gk.WithVersion(""))
	}
	if len(of) == 0 {
		all, err := c.kinds.all(ctx)
		if err != nil {
			return nil, err
		}
		found = all
	}
	var (
		since = time.Now()
		refs  = make([][]Ref, len(found))
		errs  = make([]error, len(found))
		wg    sync.WaitGroup
		slots = make(chan struct{}, maxParallel)
	)
	for i, gvk := range found {
		slots <- struct{}{}
		wg.Go(func() {
			refs[i], errs[i] = c.owned(ctx, gvk, since)
			<-slots
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	out := slices.Concat(refs...)
	slices.SortFunc(out, func(a, b Ref) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Kind, b.Kind),
			cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	return out, nil
}

// owned is Owned for one kind. If the kind is unknown, API discovery is repeated unless it has run after since.
func (c *Client) owned(ctx context.Context, gvk schema.GroupVersionKind, since time.Time) ([]Ref, error) {
	r, err := c.kinds.find(ctx, gvk, since)
	var unknown *UnknownKindError
	if errors.As(err, &unknown) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	labeled := metav1.ListOptions{LabelSelector: ManagedByLabel + "=" + ManagedBy}
	all, err := listAll[metav1.PartialObjectMetadata](ctx, labeled, c.metadata.Resource(r.gvr).List)
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", gvk.Kind, err)
	}
	var out []Ref
	for _, o := range all {
		if createdByDrover(&o) {
			out = append(out, Ref{
				Key:     Key{Group: gvk.Group, Kind: gvk.Kind, Namespace: o.Namespace, Name: o.Name},
				Version: r.gvr.Version, UID: o.UID,
			})
		}
	}
	return out, nil
}

// createdByDrover reports whether drover created an object.
func createdByDrover(o metav1.Object) bool {
	return o.GetLabels()[ManagedByLabel] == ManagedBy && labeledByDrover(o.GetManagedFields())
}

// appliedByDrover reports whether drover applied an object. This does not mean that drover may delete it,
// only that it is not a workload of the users.
func appliedByDrover(o metav1.Object) bool {
	return slices.ContainsFunc(o.GetManagedFields(), func(e metav1.ManagedFieldsEntry) bool {
		return e.Manager == FieldManager && e.Operation == metav1.ManagedFieldsOperationApply
	})
}

// labeledByDrover reports whether drover's field manager set the managed-by label.
func labeledByDrover(entries []metav1.ManagedFieldsEntry) bool {
	for _, e := range entries {
		if e.Manager != FieldManager || e.Operation != metav1.ManagedFieldsOperationApply || e.FieldsV1 == nil {
			continue
		}
		var fields struct {
			Metadata struct {
				Labels map[string]json.RawMessage `json:"f:labels"`
			} `json:"f:metadata"`
		}
		if json.Unmarshal(e.FieldsV1.GetRawBytes(), &fields) != nil {
			continue
		}
		if _, ok := fields.Metadata.Labels["f:"+ManagedByLabel]; ok {
			return true
		}
	}
	return false
}
