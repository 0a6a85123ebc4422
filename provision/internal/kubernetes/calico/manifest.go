package calico

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"
)

// Split parses a file with several YAML documents into objects.
func Split(manifest []byte) ([]*unstructured.Unstructured, error) {
	var out []*unstructured.Unstructured
	seen := map[string]bool{}
	docs := utilyaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(manifest)))
	for n := 1; ; n++ {
		doc, err := docs.Read()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("document %d: %w", n, err)
		}
		obj, err := decodeDocument(doc)
		if err != nil {
			return nil, fmt.Errorf("document %d: %w", n, err)
		}
		if obj == nil {
			continue
		}
		id := fmt.Sprintf("%s %s/%s", obj.GroupVersionKind(), obj.GetNamespace(), obj.GetName())
		if seen[id] {
			return nil, fmt.Errorf("document %d: there are two of %s %s", n, obj.GetKind(), obj.GetName())
		}
		seen[id] = true
		out = append(out, obj)
	}
	if len(out) == 0 {
		return nil, errors.New("the manifest is empty")
	}
	return out, nil
}

// decodeDocument parses a document. It returns nil for one that only has comments.
func decodeDocument(doc []byte) (*unstructured.Unstructured, error) {
	json, err := yaml.YAMLToJSONStrict(doc) // strict: a duplicate key is an error
	if err != nil {
		return nil, err
	}
	if bytes.Equal(bytes.TrimSpace(json), []byte("null")) {
		return nil, nil
	}
	obj := &unstructured.Unstructured{}
	if err := obj.UnmarshalJSON(json); err != nil {
		return nil, err
	}
	if obj.GetName() == "" {
		return nil, fmt.Errorf("a %s without a name", obj.GetKind())
	}
	return obj, nil
}

// decode converts an object to its Go type. Fields that the type lacks are an error, because they
// would be lost when it is converted back.
func (p *patcher) decode(obj *unstructured.Unstructured, into any) bool {
	err := runtime.DefaultUnstructuredConverter.FromUnstructuredWithValidation(obj.Object, into, true)
	if err != nil {
		p.fail("%s %s: %w", obj.GetKind(), obj.GetName(), err)
	}
	return err == nil
}

// encode is the reverse of decode: it replaces the content of obj with that of typed.
func (p *patcher) encode(typed any, obj *unstructured.Unstructured) {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
	if err != nil {
		p.fail("%s %s: %w", obj.GetKind(), obj.GetName(), err)
		return
	}
	obj.Object = tidy(content)
}

// tidy removes fields that Go's types write although they are not set. They would always differ
// from what the API server returns.
func tidy(content map[string]any) map[string]any {
	delete(content, "status")
	for _, path := range [][]string{{"metadata"}, {"spec", "template", "metadata"}} {
		if meta, ok, _ := unstructured.NestedMap(content, path...); ok && meta["creationTimestamp"] == nil {
			unstructured.RemoveNestedField(content, append(slices.Clone(path), "creationTimestamp")...)
		}
	}
	dropEmpty(content)
	return content
}

// dropEmpty removes nulls and empty structs of fields without omitempty, such as a container's
// resources. It would also remove an intended {} such as that of an emptyDir, but the objects that
// drover decodes have none; a test compares every object with the release.
func dropEmpty(m map[string]any) {
	for k, v := range m {
		switch v := v.(type) {
		case nil:
			delete(m, k)
		case map[string]any:
			dropEmpty(v)
			if len(v) == 0 {
				delete(m, k)
			}
		case []any:
			for _, e := range v {
				if e, ok := e.(map[string]any); ok {
					dropEmpty(e)
				}
			}
		}
	}
}
