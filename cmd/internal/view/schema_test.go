package view

import (
	"encoding"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/inspect/certs"
	"github.com/droverctl/drover/provision/inspect/status"
	"github.com/droverctl/drover/provision/plan"
)

// schema is what a schema says of the fields of a document.
type schema struct {
	Type                 any
	Properties           map[string]schema
	Required             []string
	Items                *schema
	AdditionalProperties json.RawMessage
}

// A schema has every field that can be written and no other, with its type, and requires
// those that always are.
func TestSchemasHaveAllFields(t *testing.T) {
	documents := map[string]any{
		"bgp-status": status.BGPStatus{}, "capacity": capacityReportJSON{}, "history": historyJSON{}, "lock-show": lockJSON{},
		"plan": plan.Plan{}, "preflight": preflightJSON{}, "status": status.Status{}, "certs": certs.Report{}, "bigip-services": status.ServicesStatus{},
		"kubeconfig-list": kubeconfigsJSON{},
	}
	files, err := schemas.ReadDir(".")
	if err != nil || len(files) != len(documents) {
		t.Errorf("%d schemas of %d documents: %v", len(files), len(documents), err)
	}
	for name, document := range documents {
		text, err := schemas.ReadFile(name + ".schema.json")
		if err != nil {
			t.Error(err)
			continue
		}
		var s schema
		if err := json.Unmarshal(text, &s); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for _, wrong := range mismatches(name, s, reflect.TypeOf(document)) {
			t.Error(wrong)
		}
	}
}

// The comparison tells of a field too many, one too few, one of another type, and one that
// need not be there.
func TestSchemaMismatches(t *testing.T) {
	type document struct {
		A string         `json:"a"`
		B []int          `json:"b,omitempty"`
		C map[string]int `json:"c"`
	}
	s := schema{
		Type: "object", Required: []string{"a", "b"}, AdditionalProperties: json.RawMessage("false"),
		Properties: map[string]schema{"a": {Type: "integer"}, "b": {Type: "array", Items: &schema{Type: "string"}}, "d": {Type: "string"}},
	}
	want := []string{
		"it: has the fields [a b d], and is written with [a b c]", "it: requires [a b], and [a c] are always written",
		"it.a: is a integer, and written as string", "it.b[]: is a string, and written as integer",
	}
	if got := mismatches("it", s, reflect.TypeFor[document]()); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

// mismatches compares a schema with the Go type of what is written.
func mismatches(at string, s schema, of reflect.Type) []string {
	if of.Kind() == reflect.Pointer {
		of = of.Elem()
	}
	want := jsonType(of)
	if types, ok := s.Type.([]any); s.Type != want && (!ok || !slices.Contains(types, any(want))) {
		return []string{fmt.Sprintf("%s: is a %v, and written as %s", at, s.Type, want)}
	}
	switch {
	case want == "array" && s.Items == nil:
		return []string{at + ": does not say of what"}
	case want == "array":
		return mismatches(at+"[]", *s.Items, of.Elem())
	case want == "object" && of.Kind() == reflect.Map:
		var values schema
		if err := json.Unmarshal(s.AdditionalProperties, &values); err != nil {
			return []string{fmt.Sprintf("%s: does not say of what: %v", at, err)}
		}
		return mismatches(at+"{}", values, of.Elem())
	case want != "object":
		return nil
	}
	var found, always []string
	fields := map[string]reflect.Type{}
	for _, f := range reflect.VisibleFields(of) {
		name, options, tagged := strings.Cut(f.Tag.Get("json"), ",")
		if !f.IsExported() || name == "-" || f.Anonymous && name == "" {
			continue
		}
		if name == "" {
			name = f.Name
		}
		fields[name] = f.Type
		if !tagged || !strings.Contains(options, "omit") {
			always = append(always, name)
		}
	}
	slices.Sort(always)
	has, written := slices.Sorted(maps.Keys(s.Properties)), slices.Sorted(maps.Keys(fields))
	if !slices.Equal(has, written) {
		found = append(found, fmt.Sprintf("%s: has the fields %v, and is written with %v", at, has, written))
	}
	if required := slices.Sorted(slices.Values(s.Required)); !slices.Equal(required, always) {
		found = append(found, fmt.Sprintf("%s: requires %v, and %v are always written", at, required, always))
	}
	if string(s.AdditionalProperties) != "false" {
		found = append(found, at+": allows other fields")
	}
	for _, name := range has {
		if of := fields[name]; of != nil {
			found = append(found, mismatches(at+"."+name, s.Properties[name], of)...)
		}
	}
	return found
}

// jsonType is how a Go type is written.
func jsonType(of reflect.Type) string {
	if of.Implements(reflect.TypeFor[encoding.TextMarshaler]()) {
		return "string"
	}
	switch of.Kind() {
	case reflect.String:
		return "string"
	case reflect.Bool:
		return "boolean"
	case reflect.Float64:
		return "number"
	case reflect.Slice:
		return "array"
	case reflect.Struct, reflect.Map:
		return "object"
	}
	return "integer"
}
