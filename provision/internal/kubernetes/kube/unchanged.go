package kube

import (
	"encoding/json"
	"maps"
	"reflect"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// unchanged reports whether live shows by itself that applying want would change nothing: drover owns exactly the
// fields of want, and they have its values. false proves nothing, as the API may have added defaults.
//
// It saves a dry run, which costs the API server as much as a write: about a second for Calico's CRDs, in each plan.
func unchanged(live, want *unstructured.Unstructured) bool {
	if live.GetDeletionTimestamp() != nil {
		return false
	}
	for _, e := range live.GetManagedFields() {
		if e.Manager != FieldManager || e.Operation != metav1.ManagedFieldsOperationApply || e.Subresource != "" {
			continue
		}
		var owned fieldSet
		if e.APIVersion != want.GetAPIVersion() || e.FieldsV1 == nil || json.Unmarshal(e.FieldsV1.GetRawBytes(), &owned) != nil {
			return false
		}
		return owned.holds(live.Object, ownable(want))
	}
	return false
}

// fieldSet is a tree of the fields that a field manager owns, as in metadata.managedFields. "f:NAME" is a field of a map,
// and "." the map itself. A field without children is owned as a whole.
type fieldSet map[string]fieldSet

// holds reports whether the set has exactly the fields of want, and live has their values.
func (s fieldSet) holds(live, want map[string]any) bool {
	for key := range s {
		if _, wanted := want[strings.TrimPrefix(key, "f:")]; !wanted && key != "." { // an apply would remove it
			return false
		}
	}
	for name, value := range want {
		below, owned := s["f:"+name]
		has, there := live[name]
		wantMap, isMap := value.(map[string]any)
		hasMap, _ := has.(map[string]any)
		switch {
		case !owned:
			return false
		case isMap && len(below) > 0:
			if !below.holds(hasMap, wantMap) {
				return false
			}
		case !there && value == false: // the API omits it; had another client removed it, drover would not own it
		case !reflect.DeepEqual(has, value):
			return false
		}
	}
	return true
}

// ownable returns the fields of an object without its status, which is never compared, and those that no field manager
// owns.
func ownable(obj *unstructured.Unstructured) map[string]any {
	fields := without(obj.Object, "apiVersion", "kind", "metadata", "status")
	metadata, _ := obj.Object["metadata"].(map[string]any)
	if rest := without(metadata, "name", "namespace", "creationTimestamp"); len(rest) > 0 {
		fields["metadata"] = rest
	}
	return fields
}

// without returns a shallow copy of m that lacks some keys.
func without(m map[string]any, keys ...string) map[string]any {
	m = maps.Clone(m)
	for _, k := range keys {
		delete(m, k)
	}
	return m
}
