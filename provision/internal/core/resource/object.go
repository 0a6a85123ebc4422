package resource

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

// Object is the resource for a Kubernetes API object. drover owns the fields that it sets, and no others.
type Object struct {
	Object *unstructured.Unstructured
	Needs  []plan.ID   // resources that must be in place first
	At     *diag.Range // the place in the inventory that asks for the object
	// Complete, if not nil, returns a copy of obj with those fields of the live object that must be preserved.
	// It must not write to the API.
	Complete func(ctx context.Context, api *kube.Client, obj *unstructured.Unstructured) (*unstructured.Unstructured, error)
	// Leave means that an existing object is accepted, whatever its fields are.
	Leave bool
	// Edit, if not nil, is about a field that operators are tempted to edit.
	Edit *Edit
	// Before, if not nil, is called before the object is applied. Its error prevents that.
	Before func(ctx context.Context, w Env) error
}

// Edit says how the inventory would keep what was written by hand into a field of an object.
type Edit struct {
	Field []string
	// Keep returns that advice for the field's value in the cluster, which is nil if it is absent.
	Keep func(value any) string
}

// EditedByHand begins the advice of an Edit in the state of an object.
const EditedByHand = "edited by hand: "

// advice returns what would keep the field of the live object, or "" if it is as wanted or as drover has written it.
func (e Edit) advice(live, wanted *unstructured.Unstructured) string {
	have, _, _ := unstructured.NestedFieldNoCopy(live.Object, e.Field...)
	want, _, _ := unstructured.NestedFieldNoCopy(wanted.Object, e.Field...)
	own := slices.ContainsFunc(live.GetManagedFields(), func(m metav1.ManagedFieldsEntry) bool {
		return m.Manager == kube.FieldManager && m.FieldsV1 != nil && strings.Contains(string(m.FieldsV1.GetRawBytes()), `"f:`+e.Field[len(e.Field)-1]+`"`)
	})
	if own || reflect.DeepEqual(have, want) {
		return ""
	}
	return EditedByHand + e.Keep(have)
}

// complete returns the object to apply.
func (o Object) complete(ctx context.Context, api *kube.Client) (*unstructured.Unstructured, error) {
	if o.Complete == nil {
		return o.Object, nil
	}
	return o.Complete(ctx, api, o.Object)
}

// ObjectID returns the ID of an object.
func ObjectID(obj *unstructured.Unstructured) plan.ID {
	return plan.NewID(plan.ClusterHost, "object", kube.KeyOf(obj).String())
}

// asWanted is the state of an object that an apply would not change.
const asWanted = "as wanted"

// Item returns the plan item. Its wanted state is only the placeholder asWanted, because kube.Client.Observe compares
// the fields. Content is a digest of the fields, by which a saved plan is found to be outdated.
func (o Object) Item() plan.Item {
	return plan.Item{ID: ObjectID(o.Object), Needs: o.Needs, At: o.At, Want: plan.State{"fields": asWanted}, Content: contentOf(o.Object)}
}

// contentOf returns a digest of all fields. The values of a Secret are left out, because short
// passwords can be guessed from a digest.
func contentOf(obj *unstructured.Unstructured) string {
	fields := obj.Object
	if obj.GroupVersionKind().GroupKind() == (schema.GroupKind{Kind: "Secret"}) {
		fields = obj.DeepCopy().Object
		for _, part := range []string{"data", "stringData"} {
			values, _ := fields[part].(map[string]any)
			for key := range values {
				values[key] = ""
			}
		}
	}
	return ContentOf(fields)
}

// ContentOf returns a digest of the JSON form of a value.
func ContentOf(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		panic(fmt.Sprintf("resource: a content without a JSON form: %v", err)) // only called with drover's own types
	}
	return host.Digest(text)
}

// Scope is empty: an object is not read on a host.
func (o Object) Scope() probe.Scope { return probe.Scope{} }

// Observe asks the API what an apply would change.
func (o Object) Observe(ctx context.Context, seen Observation) (plan.State, error) {
	c, err := seen.Cluster.API(ctx)
	if errors.Is(err, cluster.ErrNoCluster) {
		return plan.Unknown(), nil
	}
	if err != nil {
		return nil, err
	}
	if o.Leave {
		live, err := c.Get(ctx, kube.Ref{Key: kube.KeyOf(o.Object), Version: o.Object.GroupVersionKind().Version})
		if err != nil {
			return nil, err
		}
		if live != nil {
			return plan.State{"fields": asWanted}, nil
		}
	}
	obj, err := o.complete(ctx, c)
	if err != nil {
		return nil, err
	}
	got := c.Observe(ctx, []*unstructured.Unstructured{obj})[kube.KeyOf(obj)]
	if got.State == kube.Differs && o.Edit != nil {
		// Without the object, the plan only lacks advice.
		if live, _ := c.Get(ctx, kube.Ref{Key: kube.KeyOf(obj), Version: obj.GroupVersionKind().Version}); live != nil {
			if advice := o.Edit.advice(live, obj); advice != "" {
				got.Differences = append([]string{advice}, got.Differences...)
			}
		}
	}
	return ObjectState(got)
}

// ObjectState converts the result of a comparison into the object's current state. nil means absent.
func ObjectState(got kube.Observation) (plan.State, error) {
	switch got.State {
	case kube.AsWanted:
		return plan.State{"fields": asWanted}, nil
	case kube.Absent, kube.KindAbsent:
		return nil, nil
	case kube.Differs:
		return plan.State{"fields": strings.Join(got.Differences, "; ")}, nil
	case kube.Refused:
		return plan.State{"fields": fmt.Sprintf("refused: %v", got.Err)}, nil
	case kube.Unknown:
	}
	return nil, got.Err
}

const (
	// applyLimit is how long to retry an apply. An API server that has just started, or a CRD that
	// was just created, refuses requests for a moment.
	applyLimit = 30 * time.Second
	// addressLimit is the limit for a Service whose cluster IP is already allocated. An interrupted
	// request can leave the IP allocated without a Service. The API server frees such an IP 60 s
	// after its allocation, or with its next check of all IPs, every 3 min (Kubernetes'
	// ipallocator/controller/repairip.go).
	addressLimit = 5 * time.Minute
)

// Apply applies the object.
func (o Object) Apply(ctx context.Context, w Env, _ plan.Change) error {
	if o.Before != nil {
		if err := o.Before(ctx, w); err != nil {
			return err
		}
	}
	return applyWithRetry(ctx, kube.KeyOf(o.Object).String(), func(ctx context.Context) error {
		c, err := w.Cluster.API(ctx)
		if err != nil {
			return err
		}
		obj, err := o.complete(ctx, c)
		if err != nil {
			return err
		}
		return c.Apply(ctx, obj)
	}, w.Waiting)
}

// VerifiedByApply marks that Apply verifies its result: the API returns the applied object. Another dry
// run would take as long as the apply.
func (o Object) VerifiedByApply() {}

// applyWithRetry retries an apply until the API accepts it.
func applyWithRetry(ctx context.Context, what string, apply func(context.Context) error, waiting func(string)) error {
	start := time.Now()
	return wait.For(ctx, wait.Condition{
		What: "the API to accept " + what, Limit: addressLimit, Every: 200 * time.Millisecond,
		Check: func(ctx context.Context) error {
			try, cancel := wait.WithTimeout(ctx, applyLimit)
			defer cancel()
			err := apply(try)
			if err != nil && time.Since(start) >= wait.Stretch(ctx, applyLimit) && !addressTaken(err) {
				return wait.Permanent(err)
			}
			return err
		},
	}, waiting)
}

// addressTaken reports whether the API rejected a Service because its cluster IP is already allocated.
func addressTaken(err error) bool {
	return apierrors.IsInvalid(err) && strings.Contains(err.Error(), "already allocated")
}
