package inventory

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/ext/typeexpr"
	"github.com/hashicorp/hcl/v2/hclparse"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/droverctl/drover/inventory/diag"
)

// This file evaluates the inventory's variable blocks, with values from --var, --var-file and the environment.

// Options supply variable values and file overrides for loading an inventory.
type Options struct {
	Vars     []string // NAME=VALUE; override VarFiles, which override DROVER_VAR_NAME in the environment
	VarFiles []string // HCL files of NAME = VALUE, or JSON objects; later files override earlier ones
	// Instead replaces the contents of files by name, whether the files exist or not. nil means
	// that the file does not exist.
	Instead map[string][]byte
}

// envPrefix and the name of a variable make up the environment variable that sets it.
const envPrefix = "DROVER_VAR_"

// unusable marks the value of a variable or local that was reported as wrong. Expressions that
// refer to it are skipped.
const unusable mark = "unusable"

// noValue is the value of such a variable or local.
var noValue = cty.DynamicVal.Mark(unusable)

// variable is a variable block. Its field value is noValue if the type is invalid, and cty.NilVal otherwise.
type variable struct {
	block     *block
	typ       cty.Type
	defaults  *typeexpr.Defaults // of optional attributes in an object type
	sensitive bool
	value     cty.Value
}

// external is a value that does not come from the inventory.
type external struct {
	value cty.Value
	at    diag.Range
	text  bool // a plain string, to be converted to the variable's type
}

// variables decodes the variable blocks of all files and returns their values.
func (d *decoder) variables(files []*block, o Options) map[string]cty.Value {
	declared := map[string]*variable{}
	places := map[string]diag.Range{}
	for _, f := range files {
		f.extract(variableSpec.kind, func(b *block) {
			d.unique(places, b.spec.kind, b.name, b.where)
			if _, twice := declared[b.name]; !twice && b.name != "" {
				declared[b.name] = b.variable()
			}
		})
	}
	values := d.externals(declared, o)
	vars := map[string]cty.Value{}
	for _, name := range sortedKeys(declared) {
		vars[name] = declared[name].resolve(name, values)
	}
	return vars
}

// variable decodes a variable block, except for its default, which resolve evaluates.
func (b *block) variable() *variable {
	v := &variable{block: b, typ: cty.DynamicPseudoType, value: cty.NilVal}
	b.flag("sensitive", &v.sensitive)
	var description string
	b.text("description", &description) // only validated
	if attr, ok := b.attrs["type"]; ok {
		typ, defaults, diags := typeexpr.TypeConstraintWithDefaults(attr.Expr)
		b.where.Attrs["type"] = rangeOf(attr.Expr.Range())
		if diags.HasErrors() {
			b.d.report(diag.Problem{
				Code: CodeVariableType, At: b.where.At("type").Ptr(),
				Summary: fmt.Sprintf("the type of variable %q is not known", b.name),
				Fix:     "write string, number, bool, any, list(…), set(…), map(…) or object({…})",
			})
			v.value = noValue
		} else {
			v.typ, v.defaults = typ, defaults
		}
	}
	if attr, ok := b.attrs["default"]; ok && v.sensitive {
		b.d.sources.hide(rangeOf(attr.Range))
	}
	return v
}

// resolve returns the value that is given for the variable, or its default.
func (v *variable) resolve(name string, values map[string]external) cty.Value {
	b := v.block
	if v.value != cty.NilVal {
		return v.value
	}
	if g, ok := values[name]; ok {
		return v.convert(g, fmt.Sprintf("variable %q", name))
	}
	if _, ok := b.attrs["default"]; !ok {
		b.d.report(diag.Problem{
			Code: CodeVariableUnset, At: b.where.Block.Ptr(),
			Summary: fmt.Sprintf("variable %q has no value", name),
			Fix:     fmt.Sprintf("give it one: --var %s=VALUE, a --var-file, %s%s in the environment, or a default", name, envPrefix, name),
		})
		return noValue
	}
	value, ok := b.evaluate("default")
	if !ok {
		if b.where.Written("default") { // otherwise it is null
			return noValue
		}
		value = cty.NullVal(cty.DynamicPseudoType)
	}
	return v.convert(external{value: value, at: b.where.At("default")}, fmt.Sprintf("the default of variable %q", name))
}

// convert converts the given value g to the variable's type. what names the value in messages.
func (v *variable) convert(g external, what string) cty.Value {
	d, value := v.block.d, g.value
	if value.IsMarked() && value.HasMark(unusable) {
		return noValue
	}
	if g.text && !v.typ.IsPrimitiveType() && v.typ != cty.DynamicPseudoType {
		parsed, ok := v.parse(g)
		if !ok {
			return noValue
		}
		value = parsed
	}
	if v.defaults != nil && !value.IsNull() {
		value = v.defaults.Apply(value)
	}
	converted, err := convert.Convert(value, v.typ)
	if err != nil {
		p := diag.Problem{
			Code: CodeWrongType, At: &g.at,
			Summary: fmt.Sprintf("%s must be %s, not %s", what, typeexpr.TypeString(v.typ), kindOf(unmarked(value))),
			Fix:     fmt.Sprintf("give it a value of the type at %s", v.block.where.At("type")),
		}
		if g.text {
			p.Summary = fmt.Sprintf("%s must be %s", what, typeexpr.TypeString(v.typ))
		}
		d.report(p)
		return noValue
	}
	if v.sensitive {
		converted = converted.Mark(sensitive)
	}
	return converted
}

func unmarked(v cty.Value) cty.Value {
	v, _ = v.UnmarkDeep()
	return v
}

// parse reads a list or map from the command line or the environment.
func (v *variable) parse(g external) (cty.Value, bool) {
	src := []byte(g.value.AsString())
	report := func(detail string) (cty.Value, bool) {
		if v.sensitive {
			detail = ""
		}
		v.block.d.report(diag.Problem{
			Code: CodeExpression, At: &g.at,
			Summary: fmt.Sprintf("the value of variable %q is not an HCL expression", v.block.name), Detail: detail,
			Fix: "write it as in the inventory, in quotes for the shell: " + `'["a", "b"]'`,
		})
		return cty.NilVal, false
	}
	if _, deep := nesting(file{name: g.at.File, src: src}); deep {
		return report("It is nested too deeply.")
	}
	expr, diags := hclsyntax.ParseExpression(src, g.at.File, hcl.InitialPos)
	if diags.HasErrors() {
		return report(diags[0].Detail)
	}
	value, diags := expr.Value(nil)
	if diags.HasErrors() {
		return report(diags[0].Detail)
	}
	return value, true
}

// externals collects the values from outside of the inventory. Later sources override earlier ones.
func (d *decoder) externals(declared map[string]*variable, o Options) map[string]external {
	values := map[string]external{}
	for name := range declared {
		if text, ok := os.LookupEnv(envPrefix + name); ok {
			values[name] = external{cty.StringVal(text), diag.Range{File: envPrefix + name}, true}
		}
	}
	for _, path := range o.VarFiles {
		d.varFile(path, declared, values)
	}
	for _, v := range o.Vars {
		name, text, ok := strings.Cut(v, "=")
		at := diag.Range{File: "--var " + name}
		if !ok {
			d.report(diag.Problem{
				Code: CodeUnknownVariable, At: &at,
				Summary: "the value is missing", Fix: fmt.Sprintf("write --var %s=VALUE", cmp.Or(name, "NAME")),
			})
			continue
		}
		if d.checkDeclared(name, at, declared) {
			values[name] = external{cty.StringVal(text), at, true}
		}
	}
	return values
}

// varFile reads a --var-file into values.
func (d *decoder) varFile(path string, declared map[string]*variable, values map[string]external) {
	path = filepath.Clean(path)
	src, err := readFile(path)
	if err != nil {
		d.unreadable(path, err)
		last := &d.problems[len(d.problems)-1]
		last.Summary = strings.Replace(last.Summary, "the inventory", "the variables", 1)
		last.Fix = "name a file of NAME = VALUE lines, or a JSON object, that this user may read"
		return
	}
	f := file{path, src}
	d.files[path] = src
	d.sources.add(f)
	body, ok := d.parse(hclparse.NewParser(), f)
	vars := d.newBlock(blockSpec{kind: path, free: true}, newScope(filepath.Dir(path), !ok))
	vars.read(body)
	for _, name := range sortedKeys(vars.attrs) {
		attr := vars.attrs[name]
		if v := declared[name]; v != nil && v.sensitive {
			d.sources.hide(rangeOf(attr.Range))
		}
		if !d.checkDeclared(name, rangeOf(attr.NameRange), declared) {
			continue
		}
		value, ok := vars.evaluate(name)
		switch {
		case ok:
			values[name] = external{value: value, at: vars.where.At(name)}
		case vars.where.Written(name):
			values[name] = external{value: noValue}
		}
	}
}

// checkDeclared reports a value for a variable that the inventory does not declare.
func (d *decoder) checkDeclared(name string, at diag.Range, declared map[string]*variable) bool {
	if _, ok := declared[name]; ok {
		return true
	}
	fix := fmt.Sprintf("declare it: variable %q { }", name)
	if near := nearest(name, sortedKeys(declared)); near != "" {
		fix = fmt.Sprintf("did you mean %q?", near)
	}
	// If part of the inventory could not be read, the declaration may be there: report only a likely misspelling.
	if !d.incomplete || !strings.HasPrefix(fix, "declare") {
		d.report(diag.Problem{
			Code: CodeUnknownVariable, At: &at,
			Summary: fmt.Sprintf("the inventory has no variable %q", name), Fix: fix,
		})
	}
	return false
}

// object returns the value of var or local in expressions.
func object(values map[string]cty.Value) cty.Value {
	if len(values) == 0 {
		return cty.EmptyObjectVal
	}
	return cty.ObjectVal(values)
}
