package view

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/droverctl/drover/inventory"
)

// toCTY converts a Go value to an HCL value. It returns null for an unset value.
func toCTY(value any) cty.Value {
	null := cty.NullVal(cty.DynamicPseudoType)
	switch v := value.(type) {
	case string:
		if v == "" {
			return null
		}
		return cty.StringVal(v)
	case int:
		if v == 0 {
			return null
		}
		return cty.NumberIntVal(int64(v))
	case uint32:
		return cty.NumberUIntVal(uint64(v))
	case bool:
		return cty.BoolVal(v)
	case []string:
		return texts(v)
	case []netip.Prefix:
		var list []string
		for _, p := range v {
			list = append(list, p.String())
		}
		return texts(list)
	case map[string]string:
		m := map[string]any{}
		for key, text := range v {
			m[key] = text
		}
		return object(m)
	case inventory.Settings:
		return object(v)
	case inventory.Args:
		m := map[string]any{}
		for key, values := range v {
			m[key] = values
			if len(values) == 1 {
				m[key] = values[0]
			}
		}
		return object(m)
	}
	panic(fmt.Sprintf("view: no HCL for %T", value)) // a new field type needs a case above
}

// texts converts a list of strings. A nil list becomes null, but an empty list stays a list.
func texts(list []string) cty.Value {
	if list == nil {
		return cty.NullVal(cty.DynamicPseudoType)
	}
	values := []cty.Value{}
	for _, s := range list {
		values = append(values, cty.StringVal(s))
	}
	return cty.TupleVal(values)
}

// object converts a map. An empty map becomes null.
func object(m map[string]any) cty.Value {
	if len(m) == 0 {
		return cty.NullVal(cty.DynamicPseudoType)
	}
	values := map[string]cty.Value{}
	for _, key := range slices.Sorted(maps.Keys(m)) {
		values[key] = setting(m[key])
	}
	return cty.ObjectVal(values)
}

// setting converts a value of a free-form map, such as the kubelet's config. Unlike toCTY, it keeps zero values.
func setting(value any) cty.Value {
	switch v := value.(type) {
	case string:
		return cty.StringVal(v)
	case bool:
		return cty.BoolVal(v)
	case int64:
		return cty.NumberIntVal(v)
	case float64:
		return cty.NumberFloatVal(v)
	case []string:
		return texts(v)
	case []any:
		values := []cty.Value{}
		for _, e := range v {
			values = append(values, setting(e))
		}
		return cty.TupleVal(values)
	case map[string]any:
		values := map[string]cty.Value{}
		for key, e := range v {
			values[key] = setting(e)
		}
		return cty.ObjectVal(values)
	}
	panic(fmt.Sprintf("view: no HCL for a setting of %T", value))
}
