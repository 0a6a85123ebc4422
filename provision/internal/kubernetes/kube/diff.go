package kube

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/provision/listing"
)

// This file describes, field by field, how an object in the cluster differs from the one that drover wants.

// compare lists the fields that an apply would change. live is the object in the cluster, and applied the result of a
// dry-run apply of the wanted object. Fields that the API server maintains are ignored.
func compare(live, applied *unstructured.Unstructured) []string {
	d := differ{hide: isSecret(KeyOf(applied))}
	d.values("", strip(live), strip(applied))
	return d.found
}

// strip copies an object without the fields that the API server maintains.
func strip(obj *unstructured.Unstructured) map[string]any {
	o := obj.DeepCopy()
	unstructured.RemoveNestedField(o.Object, "status")
	for _, f := range []string{"managedFields", "resourceVersion", "generation", "deletionTimestamp"} {
		unstructured.RemoveNestedField(o.Object, "metadata", f)
	}
	// This legacy annotation mirrors a DaemonSet's generation, so any dry run with changes increments it.
	unstructured.RemoveNestedField(o.Object, "metadata", "annotations", "deprecated.daemonset.template.generation")
	if len(o.GetAnnotations()) == 0 {
		unstructured.RemoveNestedField(o.Object, "metadata", "annotations")
	}
	return o.Object
}

// differ compares two values and collects their differences.
type differ struct {
	hide  bool     // report field names without their values
	found []string // one line per difference, such as "spec.replicas: 1 → 2"
}

func (d *differ) values(path string, live, want any) {
	switch l := live.(type) {
	case map[string]any:
		if w, ok := want.(map[string]any); ok {
			d.maps(path, l, w)
			return
		}
	case []any:
		if w, ok := want.([]any); ok {
			d.lists(path, l, w)
			return
		}
	}
	if !reflect.DeepEqual(live, want) {
		d.note(path, live, want)
	}
}

func (d *differ) maps(path string, live, want map[string]any) {
	keys := maps.Clone(live)
	if keys == nil {
		keys = map[string]any{}
	}
	maps.Copy(keys, want)
	for _, k := range slices.Sorted(maps.Keys(keys)) {
		at := join(path, k)
		l, inLive := live[k]
		w, inWant := want[k]
		switch {
		case !inLive:
			d.note(at, absent{}, w)
		case !inWant:
			d.note(at, l, absent{})
		default:
			d.values(at, l, w)
		}
	}
}

// lists compares items by name if all items have one, as containers and environment variables do. Lists of scalars are
// compared as a whole, and all others by index.
func (d *differ) lists(path string, live, want []any) {
	l, okLive := byName(live)
	w, okWant := byName(want)
	if okLive && okWant {
		d.named(path, live, want, l, w)
		return
	}
	if scalars(live) && scalars(want) {
		if !reflect.DeepEqual(live, want) {
			d.note(path, live, want)
		}
		return
	}
	for i := range max(len(live), len(want)) {
		at := fmt.Sprintf("%s[%d]", path, i)
		switch {
		case i >= len(live):
			d.note(at, absent{}, want[i])
		case i >= len(want):
			d.note(at, live[i], absent{})
		default:
			d.values(at, live[i], want[i])
		}
	}
}

// named compares two lists whose items all have names. l and w are live and want, indexed by name.
func (d *differ) named(path string, live, want []any, l, w map[string]any) {
	before := len(d.found)
	keys := maps.Clone(l)
	maps.Copy(keys, w)
	for _, name := range slices.Sorted(maps.Keys(keys)) {
		at := fmt.Sprintf("%s[%s]", path, name)
		lv, inLive := l[name]
		wv, inWant := w[name]
		switch {
		case !inLive:
			d.note(at, absent{}, wv)
		case !inWant:
			d.note(at, lv, absent{})
		default:
			d.values(at, lv, wv)
		}
	}
	if len(d.found) == before && !reflect.DeepEqual(live, want) {
		d.found = append(d.found, path+": the order differs")
	}
}

// byName indexes a list by the names of its items. ok is false if a name is missing or occurs
// twice.
func byName(list []any) (map[string]any, bool) {
	out := make(map[string]any, len(list))
	for _, item := range list {
		m, _ := item.(map[string]any)
		name, _ := m["name"].(string)
		if _, twice := out[name]; name == "" || twice {
			return nil, false
		}
		out[name] = item
	}
	return out, true
}

// scalars reports whether a list contains neither maps nor lists.
func scalars(list []any) bool {
	return !slices.ContainsFunc(list, func(v any) bool {
		switch v.(type) {
		case map[string]any, []any:
			return true
		}
		return false
	})
}

// absent stands for a missing field, as opposed to a null one.
type absent struct{}

// note records one difference.
func (d *differ) note(path string, live, want any) {
	switch {
	case d.hide && live == absent{}:
		d.found = append(d.found, path+": is missing")
	case d.hide && want == absent{}:
		d.found = append(d.found, path+": is not wanted")
	case d.hide:
		d.found = append(d.found, path+": differs")
	default:
		l, w := describeChange(live, want)
		d.found = append(d.found, fmt.Sprintf("%s: %s → %s", path, l, w))
	}
}

// describeChange formats two different values. For multi-line strings it returns only the first line that differs.
func describeChange(live, want any) (l, w string) {
	a, aText := live.(string)
	b, bText := want.(string)
	if aText && bText && (strings.Contains(a, "\n") || strings.Contains(b, "\n")) {
		al, bl := strings.Split(a, "\n"), strings.Split(b, "\n")
		for i := range max(len(al), len(bl)) {
			x, y := line(al, i), line(bl, i)
			if x != y {
				return fmt.Sprintf("line %d %s", i+1, x), y
			}
		}
	}
	return describeValue(live), describeValue(want)
}

func line(lines []string, i int) string {
	if i >= len(lines) {
		return "(end)"
	}
	return describeValue(lines[i])
}

func describeValue(v any) string {
	switch v := v.(type) {
	case absent:
		return "(none)"
	case string:
		if v == "" || strings.TrimSpace(v) != v || strings.Contains(v, "\n") {
			return truncate(fmt.Sprintf("%q", v))
		}
		return truncate(v)
	}
	text, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprintf("(%T)", v)
	}
	return truncate(string(text))
}

// truncate shortens a value so that it fits on a line.
func truncate(s string) string { return listing.Cut(s, 79) }

// join appends a key to a path. Keys with dots or slashes, such as labels, are put into brackets.
func join(path, key string) string {
	switch {
	case strings.ContainsAny(key, "./"):
		return path + "[" + key + "]"
	case path == "":
		return key
	}
	return path + "." + key
}
