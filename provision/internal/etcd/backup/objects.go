package backup

import (
	"context"
	"errors"
	"slices"
	"strings"

	bolt "go.etcd.io/bbolt"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
)

const (
	mutatingWebhooks   = "mutatingwebhookconfigurations"
	validatingWebhooks = "validatingwebhookconfigurations"
)

// WebhookDirs returns where etcd has the configurations of admission webhooks.
func WebhookDirs() []string {
	return []string{"/registry/" + mutatingWebhooks + "/", "/registry/" + validatingWebhooks + "/"}
}

// Decode returns the object that the API server has stored as value, in protobuf or JSON, and not encrypted.
func Decode(value []byte) (*unstructured.Unstructured, error) {
	obj := &unstructured.Unstructured{}
	stored, err := envelope(value)
	if err != nil {
		return nil, err
	}
	if stored.ContentType == runtime.ContentTypeJSON {
		return obj, obj.UnmarshalJSON(stored.Raw)
	}
	typed, kind, err := scheme.Codecs.UniversalDeserializer().Decode(value, nil, nil)
	if err == nil {
		obj.Object, err = runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
	}
	if err != nil {
		return nil, err
	}
	obj.SetGroupVersionKind(*kind)
	return obj, nil
}

// Namespace is what a backup has of one namespace.
type Namespace struct {
	Itself  *unstructured.Unstructured   // nil if the backup does not have it
	Objects []*unstructured.Unstructured // Secrets are decrypted
	// Unreadable are the keys in etcd whose values cannot be decrypted or decoded, without /registry.
	Unreadable []string
	Others     []string // the names of all other namespaces, sorted
}

// Namespace reads the objects of a namespace. It needs room for the snapshot, as Inspect does.
func (f *File) Namespace(ctx context.Context, name string) (n Namespace, _ error) {
	err := f.unpacked(ctx, func(file string, keys secretKeys) error {
		return view(file, func(tx *bolt.Tx) error {
			_, err := eachObject(ctx, tx, func(path string, value []byte) error {
				n.add(name, path, value, keys)
				return nil
			})
			return err
		})
	})
	slices.Sort(n.Others)
	slices.Sort(n.Unreadable)
	return n, err
}

// add adds the object at a path below /registry, if it is the namespace or in it. Such a path ends with NAMESPACE/NAME.
func (n *Namespace) add(namespace, path string, value []byte, keys secretKeys) {
	parts := strings.Split(path, "/")
	itself := path == "namespaces/"+namespace
	if !itself && len(parts) == 2 && parts[0] == "namespaces" {
		n.Others = append(n.Others, parts[1])
	}
	if !itself && (len(parts) < 3 || parts[len(parts)-2] != namespace) {
		return
	}
	var obj *unstructured.Unstructured
	err := errors.ErrUnsupported
	if plain, ok := keys.open(value); ok {
		obj, err = Decode(plain)
	}
	switch {
	case err != nil: // the error could quote a Secret
		n.Unreadable = append(n.Unreadable, path)
	case itself:
		n.Itself = obj
	case obj.GetNamespace() == namespace: // the plural of a cluster-scoped custom resource stands in the same place
		n.Objects = append(n.Objects, obj)
	}
}
