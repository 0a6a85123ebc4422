package inventory

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/droverctl/drover/inventory/diag"
)

// This file reads booleans, and the attributes that the inventory passes on to programs: config (fields of a
// configuration file) and extra_args (command-line flags). The parameter name is the attribute to read.

var flagName = regexp.MustCompile(`^[a-z0-9][A-Za-z0-9-]*$`)

// flag reads a boolean attribute. It has nothing to do with command-line flags; see args for those.
func (b *values) flag(name string, dst *bool) {
	v, ok := b.value(name)
	if !ok {
		return
	}
	if v.Type() != cty.Bool {
		b.wrongType(name, "true or false", v)
		return
	}
	*dst = v.True()
}

// entries reads a map with values of any type, and records the positions of its keys.
func (b *values) entries(name string) (map[string]cty.Value, bool) {
	v, ok := b.value(name)
	if !ok {
		return nil, false
	}
	if t := v.Type(); !t.IsObjectType() && !t.IsMapType() {
		b.wrongType(name, "a map", v)
		return nil, false
	}
	b.locateKeys(name)
	return v.AsValueMap(), true
}

// settings reads fields of a configuration file.
func (b *values) settings(name string, dst *Settings) {
	values, ok := b.entries(name)
	if !ok {
		return
	}
	s := Settings{}
	for _, key := range sortedKeys(values) {
		plain, ok := b.plain(member(name, key), values[key], b.where.AtKey(name, key))
		if ok {
			s[key] = plain
		}
	}
	*dst = s
}

// plain converts an HCL value to a string, bool, int64, float64, map or slice. It reports nulls. what names the
// value in messages.
func (b *values) plain(what string, v cty.Value, at diag.Range) (any, bool) {
	t := v.Type()
	switch {
	case v.IsNull():
		b.d.report(diag.Problem{
			Code: CodeWrongType, At: &at,
			Summary: what + " is null", Fix: "remove it, or give it a value",
		})
		return nil, false
	case t == cty.String:
		return v.AsString(), true
	case t == cty.Bool:
		return v.True(), true
	case t == cty.Number:
		if n, accuracy := v.AsBigFloat().Int64(); accuracy == big.Exact {
			return n, true
		}
		f, _ := v.AsBigFloat().Float64()
		return f, true
	case t.IsObjectType() || t.IsMapType():
		m, ok := map[string]any{}, true
		values := v.AsValueMap()
		for _, key := range sortedKeys(values) {
			inner, innerOK := b.plain(member(what, key), values[key], at)
			m[key], ok = inner, ok && innerOK
		}
		return m, ok
	default:
		list, ok := []any{}, true
		for i, e := range v.AsValueSlice() {
			inner, innerOK := b.plain(element(what, i), e, at)
			list, ok = append(list, inner), ok && innerOK
		}
		return list, ok
	}
}

// args reads a map of command-line flags. A value is a string, a number, true or false, or a list of those.
func (b *values) args(name string, dst *Args) {
	values, ok := b.entries(name)
	if !ok {
		return
	}
	args := Args{}
	for _, key := range sortedKeys(values) {
		at := b.where.AtKey(name, key)
		if !flagName.MatchString(key) {
			b.badFlag(name, key, at)
			continue
		}
		if b.reserved(name, key, at) { // drover sets this flag itself; a problem was reported
			continue
		}
		list := []cty.Value{values[key]}
		if t := values[key].Type(); !values[key].IsNull() && (t.IsTupleType() || t.IsListType() || t.IsSetType()) {
			list = values[key].AsValueSlice()
		}
		for _, e := range list {
			text, ok := flagText(e)
			if !ok {
				b.d.report(diag.Problem{
					Code: CodeWrongType, At: &at,
					Summary: fmt.Sprintf("%s must be a string, a number, true or false, or a list of those, not %s", member(name, key), kindOf(e)),
					Fix:     "write the value as on the command line",
				})
				break
			}
			args[key] = append(args[key], text)
		}
	}
	*dst = args
}

func (b *values) badFlag(name, key string, at diag.Range) {
	fix := "write the name of the flag: lower-case letters, digits and dashes"
	bare, _, _ := strings.Cut(strings.TrimLeft(key, "-"), "=")
	if better := strings.ReplaceAll(bare, "_", "-"); flagName.MatchString(better) && better != key {
		fix = fmt.Sprintf("write %s = VALUE", better)
		if !hclsyntax.ValidIdentifier(better) {
			fix = fmt.Sprintf("write %q = VALUE", better)
		}
	}
	b.d.report(diag.Problem{
		Code: CodeFlag, At: &at, Summary: fmt.Sprintf("%s: %q is not the name of a flag", name, key), Fix: fix,
	})
}

// flagText formats a string, boolean or number for the command line. It returns false for other values.
func flagText(v cty.Value) (string, bool) {
	switch {
	case v.IsNull():
	case v.Type() == cty.String:
		return v.AsString(), true
	case v.Type() == cty.Bool:
		return fmt.Sprint(v.True()), true
	case v.Type() == cty.Number:
		return v.AsBigFloat().Text('f', -1), true
	}
	return "", false
}

// modelled reports a key of config or extra_args for which there is a dedicated attribute, attr. If both were
// allowed, one would silently override the other.
func (b *block) modelled(name, key, attr string) {
	b.d.report(diag.Problem{
		Code: CodeModelled, At: b.where.AtKey(name, key).Ptr(),
		Summary: fmt.Sprintf("%s has its own attribute", member(name, key)),
		Fix:     "write " + b.spec.mustAttr(attr).sample(),
	})
}
