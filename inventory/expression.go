package inventory

import (
	"cmp"
	"fmt"
	"regexp"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// expression reports that the attribute spec cannot be evaluated. It turns HCL's diagnostics into problems, and
// rewords those about unknown names and failed functions.
func (b *values) expression(spec attrSpec, at diag.Range, diags hcl.Diagnostics) {
	for _, h := range diags {
		if h.Severity != hcl.DiagError {
			continue
		}
		p := diag.Problem{
			Code: CodeExpression, At: at.Ptr(),
			Summary: fmt.Sprintf("cannot evaluate %s: %s", spec.name, lowerFirst(h.Summary)), Detail: h.Detail,
			Fix: "write " + spec.sample(),
		}
		if h.Subject != nil && h.Subject.Start.Line > 0 {
			p.At = rangeOf(*h.Subject).Ptr()
		}
		call, isCall := hcl.DiagnosticExtra[hclsyntax.FunctionCallDiagExtra](h)
		unknown, isUnknown := hcl.DiagnosticExtra[hclsyntax.FunctionCallUnknownDiagExtra](h)
		failed := "" // the function that returned an error, if any
		switch {
		case isUnknown:
			p.Summary, p.Detail = fmt.Sprintf("%s: there is no function %q", spec.name, unknown.CalledFunctionName()), ""
			p.Fix = suggest(unknown.CalledFunctionName(), sortedKeys(b.scope.eval.Functions))
		case isCall && call.FunctionCallError() != nil:
			failed = call.CalledFunctionName()
			p.Summary = fmt.Sprintf("%s: %s() failed", spec.name, failed)
			p.Detail = call.FunctionCallError().Error()
			p.Fix = cmp.Or(functionFix(failed), p.Fix)
		default:
			b.reference(&p, spec, h)
		}
		if b.mayQuoteSecret(spec, failed) {
			p.Detail = ""
		}
		b.d.report(p)
	}
}

// reference rewrites p if h is about an unknown name in an expression: an undeclared var.NAME or local.NAME, each
// without for_each, or a bare word.
func (b *values) reference(p *diag.Problem, spec attrSpec, h *hcl.Diagnostic) {
	var t hcl.Traversal
	if e, ok := h.Expression.(*hclsyntax.ScopeTraversalExpr); ok {
		t = e.Traversal
	}
	root := ""
	if len(t) > 0 {
		root = t.RootName()
	}
	switch {
	case h.Summary == "Unsupported attribute" && len(t) > 1 && (root == "var" || root == "local"):
		step, ok := t[1].(hcl.TraverseAttr)
		names := b.scope.eval.Variables[root].Type().AttributeTypes()
		if _, known := names[step.Name]; !ok || known { // a later part of the expression is wrong
			return
		}
		kind := map[string]string{"var": "variable", "local": "local"}[root]
		p.Summary, p.Detail = fmt.Sprintf("there is no %s %q", kind, step.Name), ""
		p.Fix = map[string]string{
			"var": fmt.Sprintf("declare it: variable %q { }", step.Name), "local": "add it to locals { … }",
		}[root]
		if near := nearest(step.Name, sortedKeys(names)); near != "" {
			p.Fix = fmt.Sprintf("did you mean %q?", root+"."+near)
		}
	case root == "each" && isUnknownName(h):
		p.Summary, p.Detail = "this block has no for_each, so it cannot use each", ""
		p.Fix = "add for_each to the block, or write the value itself"
	case isUnknownName(h):
		p.Summary, p.Detail = fmt.Sprintf("%s is not a value", spec.name), ""
		if b.spec.kind == variableSpec.kind {
			p.Summary, p.Fix = "a default cannot refer to other values", "write the value itself, or use locals"
		} else if !spec.secret {
			p.Fix = "put strings in quotes: " + spec.sample()
		}
	}
}

// isUnknownName reports whether h is about an undefined name. HCL has no error codes, so this compares the message.
func isUnknownName(h *hcl.Diagnostic) bool {
	return h.Summary == "Variables not allowed" || h.Summary == "Unknown variable"
}

// secretSource matches a call of a function that returns a sensitive value.
var secretSource = regexp.MustCompile(`\b(file|env|sensitive)\(`)

// mayQuoteSecret reports whether the error of a failed expression may quote a secret. HCL marks sensitive values,
// but not the errors about them. Only the error of a single file() or env() is safe: it names the file or variable
// that was not found. failed is the function that returned the error, or "".
func (b *values) mayQuoteSecret(spec attrSpec, failed string) bool {
	expr := b.attrs[spec.name].Expr
	for _, t := range expr.Variables() {
		if v, diags := t.TraverseAbs(b.scope.eval); !diags.HasErrors() && v.HasMarkDeep(sensitive) {
			return true
		}
	}
	r := expr.Range()
	n := len(secretSource.FindAll(r.SliceBytes(b.d.files[r.Filename]), -1))
	if failed == "file" || failed == "env" {
		return n > 1
	}
	return n > 0 || spec.secret
}
