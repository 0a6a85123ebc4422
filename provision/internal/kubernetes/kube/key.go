package kube

import (
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// Key identifies an object, independent of the API version.
type Key struct {
	Group, Kind     string
	Namespace, Name string
}

// KeyOf returns the key of an object.
func KeyOf(obj *unstructured.Unstructured) Key {
	gvk := obj.GroupVersionKind()
	return Key{Group: gvk.Group, Kind: gvk.Kind, Namespace: obj.GetNamespace(), Name: obj.GetName()}
}

// String returns "Deployment kube-system/coredns" or "BGPPeer f5-a".
func (k Key) String() string {
	if k.Namespace == "" {
		return k.Kind + " " + k.Name
	}
	return k.Kind + " " + k.Namespace + "/" + k.Name
}

// Ref refers to an object that exists or is to be deleted.
type Ref struct {
	Key
	Version string    // of the API group; empty means the version that the API prefers
	UID     types.UID // if set, only the object with this UID is meant, not a later one with its name
}

func (r Ref) gvk() schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: r.Group, Version: r.Version, Kind: r.Kind}
}

// Own sets the label app.kubernetes.io/managed-by=drover on an object. drover may delete an object with this label when
// the object is no longer wanted.
func Own(obj *unstructured.Unstructured) {
	labels := obj.GetLabels()
	if labels == nil {
		labels = map[string]string{}
	}
	labels[ManagedByLabel] = ManagedBy
	obj.SetLabels(labels)
}

// UnknownKindError is returned for a kind that the API does not serve: its CRD does not exist or is
// not established yet. No object of the kind exists.
type UnknownKindError struct{ Kind schema.GroupVersionKind }

func (e *UnknownKindError) Error() string {
	return fmt.Sprintf("the API serves no %s in %s", e.Kind.Kind, e.Kind.GroupVersion())
}
