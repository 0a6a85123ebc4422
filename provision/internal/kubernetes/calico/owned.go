package calico

import (
	"encoding/json"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

// The labels that mark an object as drover's. The second one distinguishes Calico's objects from
// drover's others.
const (
	managedByLabel = kube.ManagedByLabel
	managedBy      = kube.ManagedBy
	partOfLabel    = "app.kubernetes.io/part-of"
	partOf         = "calico"
)

// prefix starts the names of the objects that drover adds, to avoid name conflicts.
const prefix = "drover-"

func ownLabels() map[string]string {
	return map[string]string{managedByLabel: managedBy, partOfLabel: partOf}
}

// own labels an object as drover's. The labels are not set in pod templates, because that would
// restart all pods.
func own(obj *unstructured.Unstructured) {
	labels := obj.GetLabels()
	if labels == nil {
		labels = map[string]string{}
	}
	for k, v := range ownLabels() {
		labels[k] = v
	}
	obj.SetLabels(labels)
}

// metadataAnnotation is where Calico's own clients store labels when they write an object
// (libcalico-go/lib/backend/k8s/resources/resources.go).
const metadataAnnotation = "projectcalico.org/metadata"

// Owned reports whether drover created the object as part of Calico, so that drover may delete it.
// calicoctl moves the labels into an annotation when it edits an object.
func Owned(obj *unstructured.Unstructured) bool {
	labels := obj.GetLabels()
	if moved := obj.GetAnnotations()[metadataAnnotation]; moved != "" && labels[managedByLabel] == "" {
		var meta struct {
			Labels map[string]string `json:"labels"`
		}
		if json.Unmarshal([]byte(moved), &meta) == nil {
			labels = meta.Labels
		}
	}
	return labels[managedByLabel] == managedBy && labels[partOfLabel] == partOf
}
