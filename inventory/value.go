package inventory

import (
	"fmt"
	"math/big"
	"slices"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"
)

// The methods in this file evaluate one attribute each, the one called name. If the inventory does not set the
// attribute, *dst keeps the default. If its value is wrong, *dst becomes zero, so that later checks do not report
// problems of a default that the operator did not choose. where.Written tells the two cases apart: it is true for
// an attribute that is set and not null.

// evaluate returns the value of an attribute. ok is false if the value is wrong or null, or if it
// depends on a value that was reported as wrong.
func (b *values) evaluate(name string) (v cty.Value, ok bool) {
	attr, written := b.attrs[name]
	if !written {
		return cty.NilVal, false
	}
	spec, _ := b.spec.attr(name)
	at := rangeOf(attr.Expr.Range())
	v, diags := attr.Expr.Value(b.scope.eval)
	if spec.secret {
		b.hideSecret(attr)
	}
	if diags.HasErrors() {
		b.where.Attrs[name] = at
		b.expression(spec, at, diags)
		return cty.NilVal, false
	}
	if v.IsNull() { // the same as not written
		if spec.required {
			b.reportMissing(spec, at)
		}
		return cty.NilVal, false
	}
	b.where.Attrs[name] = at
	if v.HasMarkDeep(unusable) { // it uses a variable or local whose error was already reported
		return cty.NilVal, false
	}
	return v, true
}

// value returns the fully known value of an attribute, with cty marks such as "sensitive" removed.
func (b *values) value(name string) (v cty.Value, ok bool) {
	v, ok = b.evaluate(name)
	if !ok {
		return cty.NilVal, false
	}
	spec, at := b.spec.mustAttr(name), b.where.At(name)
	if !spec.secret && v.HasMarkDeep(sensitive) {
		b.sensitive(name, at)
		return cty.NilVal, false
	}
	v, _ = v.UnmarkDeep()
	if v.IsWhollyKnown() {
		return v, true
	}
	if !b.scope.broken { // in a file with syntax errors, the parser leaves unknown values
		b.d.report(diag.Problem{
			Code: CodeExpression, At: &at,
			Summary: fmt.Sprintf("%s has no known value", name), Fix: "write " + spec.sample(),
		})
	}
	return cty.NilVal, false
}

// hideSecret keeps error messages from quoting a password that is written in the inventory itself. A reference to a
// password, such as file("…"), stays visible, so that mistakes in the reference can be seen.
func (b *values) hideSecret(attr *hcl.Attribute) {
	if call, diags := hcl.ExprCall(attr.Expr); !diags.HasErrors() && (call.Name == "file" || call.Name == "env") {
		return
	}
	if t, diags := hcl.AbsTraversalForExpr(attr.Expr); !diags.HasErrors() && slices.Contains([]string{"var", "local", "each"}, t.RootName()) {
		return
	}
	b.d.sources.hide(rangeOf(attr.Range))
}

// sensitive reports a secret value in an attribute that is not meant for secrets.
func (b *values) sensitive(name string, at diag.Range) {
	b.d.report(diag.Problem{
		Code: CodeSensitive, At: &at,
		Summary: fmt.Sprintf("%s has a sensitive value, and drover shows this attribute", name),
		Detail:  "Values from file(), env() and sensitive variables are secret. This attribute appears in plans and logs.",
		Fix:     "if the value is not secret, write nonsensitive(…)",
	})
}

func (b *values) wrongType(name, want string, got cty.Value) {
	spec, _ := b.spec.attr(name)
	b.d.report(diag.Problem{
		Code: CodeWrongType, At: b.where.At(name).Ptr(),
		Summary: fmt.Sprintf("%s must be %s, not %s", name, want, kindOf(got)),
		Fix:     "write " + spec.sample(),
	})
}

// wrongInner reports an element of a list or map that is not a string.
func (b *values) wrongInner(what string, got cty.Value, at diag.Range) {
	fix := "put it in quotes"
	if got.IsNull() || !got.Type().IsPrimitiveType() {
		fix = "write a string, in quotes"
	}
	b.d.report(diag.Problem{
		Code: CodeWrongType, At: &at,
		Summary: fmt.Sprintf("%s must be a string, not %s", what, kindOf(got)), Fix: fix,
	})
}

// kindOf describes the type of a value in messages. It never shows the value.
func kindOf(v cty.Value) string {
	t := v.Type()
	switch {
	case v.IsNull():
		return "null"
	case t == cty.String:
		return "a string"
	case t == cty.Number:
		return "a number"
	case t == cty.Bool:
		return "true or false"
	case t.IsTupleType() || t.IsListType() || t.IsSetType():
		return "a list"
	case t.IsObjectType() || t.IsMapType():
		return "a map"
	}
	return t.FriendlyName()
}

// text reads a string that is not empty.
func (b *values) text(name string, dst *string) bool {
	if _, written := b.attrs[name]; !written {
		return false
	}
	v, ok := b.value(name)
	if !ok {
		if b.where.Written(name) {
			*dst = ""
		}
		return false
	}
	*dst = ""
	if v.Type() != cty.String {
		b.wrongType(name, "a string", v)
		return false
	}
	if v.AsString() == "" {
		b.empty(name, b.where.At(name))
		return false
	}
	*dst = v.AsString()
	return true
}

func (b *values) empty(name string, at diag.Range) {
	spec, isAttr := b.spec.attr(name)
	fix := "remove it"
	if isAttr && spec.required {
		fix = "write " + spec.sample()
	} else if isAttr {
		fix = "remove it, or write " + spec.sample()
	}
	b.d.report(diag.Problem{Code: CodeEmpty, At: &at, Summary: name + " is empty", Fix: fix})
}

// secret reads a password without the newline at its end.
func (b *values) secret(name string, dst *Secret) {
	v, ok := b.value(name)
	if !ok {
		return
	}
	at := b.where.At(name)
	if v.Type() != cty.String {
		b.wrongType(name, "a string", v)
		return
	}
	text := trimNewline(v.AsString())
	if text == "" {
		b.empty(name, at)
		return
	}
	*dst = NewSecret(text)
}

// choice reads one of the words in options.
func choice[T ~string](b *block, name string, dst *T, options ...T) {
	var word string
	if !b.text(name, &word) {
		if b.where.Written(name) {
			*dst = ""
		}
		return
	}
	known := make([]string, len(options))
	for i, o := range options {
		known[i] = string(o)
		if string(o) == word {
			*dst = o
			return
		}
	}
	*dst = ""
	b.d.report(diag.Problem{
		Code: CodeChoice, At: b.where.At(name).Ptr(),
		Summary: fmt.Sprintf("%s cannot be %q", name, word), Fix: suggest(word, known),
	})
}

// limits is the allowed range of an integer, and the problem code to report for a value outside that range.
type limits struct {
	min, max int64
	code     string
}

// number reads a whole number within the limits l.
func number[T ~int | ~uint32](b *block, name string, dst *T, l limits) {
	v, ok := b.value(name)
	if !ok {
		if b.where.Written(name) {
			*dst = 0
		}
		return
	}
	*dst = 0
	at := b.where.At(name)
	if v.Type() != cty.Number {
		b.wrongType(name, "a whole number", v)
		return
	}
	n, accuracy := v.AsBigFloat().Int64()
	if accuracy != big.Exact && v.AsBigFloat().IsInt() {
		n = l.max + 1 // too large for int64
	} else if accuracy != big.Exact {
		spec, _ := b.spec.attr(name)
		b.d.report(diag.Problem{
			Code: CodeWrongType, At: &at,
			Summary: name + " must be a whole number", Fix: "write " + spec.sample(),
		})
		return
	}
	if n < l.min || n > l.max {
		b.d.report(diag.Problem{
			Code: l.code, At: &at,
			Summary: fmt.Sprintf("%s %s is out of range", name, v.AsBigFloat().Text('g', 20)),
			Fix:     fmt.Sprintf("write a number from %d to %d", l.min, l.max),
		})
		return
	}
	*dst = T(n)
}

// float reads a non-negative number. It leaves *dst unchanged if the attribute is unset or invalid.
func (b *values) float(name string, dst **float64) {
	v, ok := b.value(name)
	if !ok {
		return
	}
	if v.Type() != cty.Number {
		b.wrongType(name, "a number", v)
		return
	}
	f, _ := v.AsBigFloat().Float64()
	if f < 0 || f > 1e12 {
		b.d.report(diag.Problem{
			Code: CodeOutOfRange, At: b.where.At(name).Ptr(),
			Summary: fmt.Sprintf("%s %s is out of range", name, v.AsBigFloat().Text('g', 20)), Fix: "write a number from 0 on",
		})
		return
	}
	*dst = &f
}

// texts reads a list of strings. ok is false if any of them is wrong.
func (b *values) texts(name string) (list []string, ok bool) {
	v, ok := b.value(name)
	if !ok {
		return nil, false
	}
	at := b.where.At(name)
	if t := v.Type(); !t.IsTupleType() && !t.IsListType() && !t.IsSetType() {
		b.wrongType(name, "a list", v)
		return nil, false
	}
	// Only a literal list has a position for each element.
	places, _ := hcl.ExprList(b.attrs[name].Expr)
	for i, e := range v.AsValueSlice() {
		place := at
		if len(places) == v.LengthInt() {
			place = rangeOf(places[i].Range())
			b.where.Attrs[element(name, i)] = place
		}
		switch {
		case e.IsNull() || e.Type() != cty.String:
			b.wrongInner("an element of "+name, e, place)
			ok = false
		case e.AsString() == "":
			b.empty("an element of "+name, place)
			ok = false
		default:
			list = append(list, e.AsString())
		}
	}
	return list, ok
}

// textMap reads a map of strings.
func (b *values) textMap(name string) (m map[string]string, ok bool) {
	values, ok := b.entries(name)
	if !ok {
		return nil, false
	}
	m = map[string]string{}
	for _, key := range sortedKeys(values) {
		e := values[key]
		m[key] = ""
		if e.IsNull() || e.Type() != cty.String {
			b.wrongInner(member(name, key), e, b.where.AtKey(name, key))
			ok = false
			continue
		}
		m[key] = e.AsString()
	}
	return m, ok
}

// locateKeys stores the positions of the values in a literal map.
func (b *values) locateKeys(name string) {
	pairs, _ := hcl.ExprMap(b.attrs[name].Expr)
	for _, p := range pairs {
		key, diags := p.Key.Value(b.scope.eval)
		key, _ = key.Unmark()
		if !diags.HasErrors() && key.IsKnown() && !key.IsNull() && key.Type() == cty.String {
			b.where.Attrs[member(name, key.AsString())] = rangeOf(p.Value.Range())
		}
	}
}
