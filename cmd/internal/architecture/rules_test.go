package architecture

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// reporter records a violation. The subject is the package or file that breaks the rule.
type reporter func(subject string, at token.Pos, message string)

func checkDoc(p pkg, report reporter) {
	if !slices.ContainsFunc(p.files, func(f *ast.File) bool { return f.Doc.Text() != "" }) {
		report(p.name(), token.NoPos, "no package comment: add a doc.go that says what the package is for")
	}
}

// checkOutput leaves the process's standard streams and its exit to package main.
func checkOutput(p pkg, report reporter) {
	if !within(p.name(), "cmd/internal", "provision", "manifests", "inventory") {
		return
	}
	const fix = ": return the result, or render it in cmd/internal/view"
	if slices.Contains(p.Imports, "log") {
		report(p.name(), token.NoPos, "imports log"+fix)
	}
	for n := range p.nodes {
		if s, ok := n.(*ast.SelectorExpr); ok {
			switch name := types.ExprString(s); name {
			case "os.Stdout", "os.Stderr", "os.Stdin", "os.Exit", "fmt.Print", "fmt.Printf", "fmt.Println":
				report(p.name(), s.Pos(), "uses "+name+fix)
			}
		}
	}
}

const observed = module + "provision/internal/core/observed"

// checkObservation makes package observed the only writer of State and Lookup, so that all
// decisions of a run rest on the same facts. It does not follow aliases of maps and slices.
func checkObservation(p pkg, report reporter) {
	if p.ImportPath == observed {
		return
	}
	for n := range p.nodes {
		if slices.ContainsFunc(writtenBy(n), p.isObserved) {
			report(p.name(), n.Pos(), "changes an observation: collect the value in package observed, or keep it elsewhere")
		}
	}
}

// writtenBy returns the expressions that a statement or call modifies.
func writtenBy(n ast.Node) []ast.Expr {
	switch n := n.(type) {
	case *ast.AssignStmt:
		return n.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{n.X}
	case *ast.CallExpr:
		switch types.ExprString(n.Fun) {
		case "delete", "clear", "copy", "maps.Copy", "maps.DeleteFunc",
			"slices.Delete", "slices.DeleteFunc", "slices.Reverse", "slices.Sort", "slices.SortFunc", "slices.SortStableFunc":
			return n.Args[:1]
		}
	}
	return nil
}

// isObserved reports whether x is stored in an observed.State or observed.Lookup.
func (p pkg) isObserved(x ast.Expr) bool {
	switch x := ast.Unparen(x).(type) {
	case *ast.IndexExpr:
		return p.isObserved(x.X)
	case *ast.SliceExpr:
		return p.isObserved(x.X)
	case *ast.StarExpr:
		return isObservation(p.info.TypeOf(x)) || p.isObserved(x.X)
	case *ast.SelectorExpr:
		field := p.info.Selections[x]
		if field == nil || field.Kind() != types.FieldVal {
			return false
		}
		owner := field.Recv()
		for _, i := range field.Index() { // more than one for the field of an embedded struct
			if pointer, ok := owner.Underlying().(*types.Pointer); ok {
				owner = pointer.Elem()
			}
			if isObservation(owner) {
				return true
			}
			owner = owner.Underlying().(*types.Struct).Field(i).Type()
		}
		return p.isObserved(x.X)
	}
	return false
}

func isObservation(t types.Type) bool {
	name := types.Unalias(t).String()
	return name == observed+".State" || name == observed+".Lookup"
}

// vague matches phrases that treat programs as people, or hide which component acts.
var vague = regexp.MustCompile(`(?i)\b(nobody|somebody|whoever|is told|has the say|all the same)\b`)

// passwdEntry matches the Unix account "nobody" in /etc/passwd and /etc/group.
var passwdEntry = regexp.MustCompile(`(?m)^nobody:x:.*`)

// checkWords reads comments and string constants. A phrase may span lines or concatenated literals.
func checkWords(p pkg, report reporter) {
	if within(p.name(), "examples/lab/components") {
		return // build inputs of the lab's images, in which even a comment is part of a cache key
	}
	for i, f := range p.files {
		check := func(at token.Pos, text string) {
			text = passwdEntry.ReplaceAllString(text, "")
			if phrase := vague.FindString(strings.Join(strings.Fields(text), " ")); phrase != "" {
				report(p.name()+"/"+p.GoFiles[i], at, fmt.Sprintf("contains %q: name the component and what it does", phrase))
			}
		}
		for _, comment := range f.Comments {
			check(comment.Pos(), comment.Text())
		}
		ast.Inspect(f, func(n ast.Node) bool {
			switch n.(type) {
			case *ast.BasicLit, *ast.BinaryExpr:
				if v := p.info.Types[n.(ast.Expr)].Value; v != nil && v.Kind() == constant.String {
					check(n.Pos(), constant.StringVal(v))
					return false
				}
			}
			return true
		})
	}
}

// fixLabel matches the word that begins a fix, but not the end of "prefix:".
var fixLabel = regexp.MustCompile(`\bfix:`)

// checkFix leaves the mark between a message and its fix to package diag, so that the code that writes it and the
// code that looks for it agree. It reads literals, not constants: those may be built from diag's.
func checkFix(p pkg, report reporter) {
	if p.name() == "inventory/diag" {
		return
	}
	for n := range p.nodes {
		if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			if text, _ := strconv.Unquote(literal.Value); fixLabel.MatchString(text) {
				report(p.name(), n.Pos(), "writes the mark of a fix by hand: use diag.WithFix, diag.FixInline or diag.FixBelow")
			}
		}
	}
}
