package calico

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Images returns the container images in objs, the objects of Calico's manifest, sorted and without duplicates. A
// registry mirror must have them.
func Images(objs []*unstructured.Unstructured) []string {
	var out []string
	eachImage(objs, func(ref string) string {
		out = append(out, ref)
		return ref
	})
	slices.Sort(out)
	return slices.Compact(out)
}

// images replaces each image reference in the manifest by name(ref). If name is nil, they stay as they are.
func (p *patcher) images(name func(ref string) string) {
	if name == nil {
		return
	}
	n := 0
	eachImage(p.objs, func(ref string) string {
		n++
		return name(ref)
	})
	if n == 0 {
		p.fail("no workload in it has an image")
	}
}

// eachImage replaces the image of each container and init container in the pod templates of objs by change(ref).
func eachImage(objs []*unstructured.Unstructured, change func(ref string) string) {
	for _, obj := range objs {
		for _, field := range []string{"initContainers", "containers"} {
			at := []string{"spec", "template", "spec", field}
			list, ok, err := unstructured.NestedFieldNoCopy(obj.Object, at...)
			if !ok || err != nil {
				continue
			}
			containers, _ := list.([]any)
			for _, c := range containers {
				if c, ok := c.(map[string]any); ok {
					// Only write changed images: other goroutines may read the same objects.
					if ref, ok := c["image"].(string); ok {
						if other := change(ref); other != ref {
							c["image"] = other
						}
					}
				}
			}
		}
	}
}
