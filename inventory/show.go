package inventory

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"
)

// This file writes a Cluster back as HCL. It walks the grammar, and finds the field of each block and attribute by
// its JSON name.

// HCL returns an inventory that loads to the same cluster, except for secrets.
func (c *Cluster) HCL() []byte {
	shown := *c
	if c.PuppetDB.URL == "" {
		shown.PuppetDB = PuppetDB{}
	}
	shown.KubeMasters = slices.Clone(c.KubeMasters)
	for i, m := range c.KubeMasters { // an empty list is written, or the master would get the default taint
		shown.KubeMasters[i].Taints = append([]Taint{}, m.Taints...)
	}
	f := hclwrite.NewEmptyFile()
	showBlocks(f.Body(), rootSpec, reflect.ValueOf(shown), reflect.Value{})
	return hclwrite.Format(f.Bytes())
}

// showBlocks appends the blocks inside a block of the kind spec, whose values are in v. cluster is the Cluster, or the
// zero Value at the top level.
func showBlocks(body *hclwrite.Body, spec blockSpec, v, cluster reflect.Value) {
	top := !cluster.IsValid()
	if top {
		cluster = v
	}
	for _, inner := range spec.blocks {
		values, _ := field(v, inner.kind, inner.kind+"s", inner.kind+"rs", strings.TrimSuffix(inner.kind, "y")+"ies") // as in waivers and registries
		var inherited reflect.Value
		switch {
		case inner.kind == clusterSpec.kind:
			values = v
		case inner.kind == sshSpec.kind && !top, inner.kind == kubeletSpec.kind && !top:
			inherited, _ = field(cluster, inner.kind)
		}
		switch {
		case !values.IsValid() || values.IsZero(): // variables and locals are resolved
		case values.Kind() == reflect.Slice:
			for _, one := range values.Seq2() {
				showBlock(body, inner, one, inherited, cluster)
			}
		default:
			showBlock(body, inner, reflect.Indirect(values), inherited, cluster)
		}
	}
}

// showBlock appends a block without the values that it inherits, unless nothing is left of it.
func showBlock(body *hclwrite.Body, spec blockSpec, v, inherited, cluster reflect.Value) {
	block := hclwrite.NewBlock(spec.kind, nil)
	if spec.named {
		label, _ := field(v, "name", "check")
		block.SetLabels([]string{label.String()})
	}
	for _, a := range spec.attrs {
		value := attribute(v, a.name)
		isLabel := spec.named && a.name == "name"
		if !value.IsNull() && !isLabel && !(inherited.IsValid() && value.RawEquals(attribute(inherited, a.name))) {
			block.Body().SetAttributeValue(a.name, value)
		}
	}
	showBlocks(block.Body(), spec, v, cluster)
	if isEmpty(block.Body()) {
		return
	}
	if !isEmpty(body) {
		body.AppendNewline()
	}
	body.AppendBlock(block)
}

func isEmpty(body *hclwrite.Body) bool { return len(body.Attributes())+len(body.Blocks()) == 0 }

// field returns the field of the struct v that has one of the JSON names, or the zero Value. optional means that JSON
// omits it when it is not set.
func field(v reflect.Value, names ...string) (_ reflect.Value, optional bool) {
	for _, f := range reflect.VisibleFields(v.Type()) {
		if name, _, optional := strings.Cut(f.Tag.Get("json"), ","); slices.Contains(names, name) {
			return v.FieldByIndex(f.Index), optional
		}
	}
	return reflect.Value{}, false
}

// attribute returns the value of an attribute of the block v, or null if it is not set. 0 and false are values, unless
// the attribute is optional.
func attribute(v reflect.Value, name string) cty.Value {
	f, optional := field(v, name, name+"_seconds", name+"_milli", name+"_bytes")
	scalar := f.CanInt() || f.Kind() == reflect.Bool
	if !f.IsValid() || f.Kind() == reflect.Map && f.Len() == 0 || f.IsZero() && (optional || !scalar) {
		return cty.NullVal(cty.DynamicPseudoType)
	}
	return hclValue(f.Interface())
}

// hclValue converts a Go value to the form in which the inventory has it.
func hclValue(value any) cty.Value {
	switch v := value.(type) {
	case Seconds:
		return cty.StringVal(v.Text())
	case MilliCPU:
		return cty.StringVal(fmt.Sprintf("%dm", v))
	case Bytes:
		return cty.StringVal(inLargestUnit(int64(v), memoryUnits(), "Ti", "Gi", "Mi", "Ki", ""))
	case Args:
		flags := map[string]any{}
		for name, values := range v {
			if flags[name] = values; len(values) == 1 {
				flags[name] = values[0]
			}
		}
		return hclValue(flags)
	case fmt.Stringer: // a Secret gives its placeholder
		return cty.StringVal(v.String())
	}
	switch v := reflect.Indirect(reflect.ValueOf(value)); {
	case v.Kind() == reflect.String:
		return cty.StringVal(v.String())
	case v.Kind() == reflect.Bool:
		return cty.BoolVal(v.Bool())
	case v.CanInt():
		return cty.NumberIntVal(v.Int())
	case v.CanUint():
		return cty.NumberUIntVal(v.Uint())
	case v.CanFloat():
		return cty.NumberFloatVal(v.Float())
	case v.Kind() == reflect.Slice:
		var list []cty.Value
		for _, element := range v.Seq2() {
			list = append(list, hclValue(element.Interface()))
		}
		return cty.TupleVal(list)
	case v.Kind() == reflect.Map:
		object := map[string]cty.Value{}
		for key, element := range v.Seq2() {
			object[key.String()] = hclValue(element.Interface())
		}
		return cty.ObjectVal(object)
	}
	panic(fmt.Sprintf("inventory: no HCL for %T", value)) // a new type of field needs a case above
}

// Text formats a duration in its largest whole unit, such as "90m".
func (s Seconds) Text() string {
	return inLargestUnit(int64(s), map[string]int64{"h": 3600, "m": 60, "s": 1}, "h", "m", "s")
}

// inLargestUnit formats n in the first of the units of which it is a multiple, and 0 in the last.
func inLargestUnit(n int64, sizes map[string]int64, units ...string) string {
	for len(units) > 1 && (n == 0 || n%sizes[units[0]] != 0) {
		units = units[1:]
	}
	return fmt.Sprint(n/sizes[units[0]], units[0])
}
