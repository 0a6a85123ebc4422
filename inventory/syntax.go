package inventory

import (
	"regexp"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/hashicorp/hcl/v2"
)

// syntaxFixes maps HCL's error messages to codes and fixes. HCL has no error codes. Messages that
// are not listed get CodeSyntax and a general fix.
var syntaxFixes = []struct{ summary, code, fix string }{
	{"Attribute redefined", CodeDuplicateAttribute, "remove one of the two"},
	{"Duplicate argument", CodeDuplicateAttribute, "remove one of the two"},
	{"Invalid single-argument block definition", CodeSyntax, "put each attribute and the closing } on a line of their own"},
	{"Missing newline after argument", CodeSyntax, "put each attribute on a line of its own"},
	{"Missing newline after block definition", CodeSyntax, "put each block on a line of its own"},
	{"Unclosed configuration block", CodeSyntax, "add the missing }"},
	{"Unterminated", CodeSyntax, "close what begins here"},
	{"Invalid multi-line string", CodeSyntax, `close the string with " on the same line`},
	{"Missing block label", CodeBlockName, `give the block a name: {"NAME": {…}}`},
	{"Incorrect JSON value type", CodeWrongType, "write an object: {…}"},
}

// syntax reports the diagnostics of HCL's parser for the file name.
func (d *decoder) syntax(diags hcl.Diagnostics, name string) {
	reported := map[string]bool{}
	for _, h := range diags {
		at := diag.Range{File: name, Start: diag.Pos{Line: 1, Column: 1}, End: diag.Pos{Line: 1, Column: 1}}
		if h.Subject != nil && h.Subject.Start.Line > 0 {
			at = rangeOf(*h.Subject)
		}
		if h.Severity == hcl.DiagError {
			d.incomplete = true
		}
		// HCL reports an unclosed string again for every line that it covers, and some mistakes in
		// two ways.
		if reported[at.String()] || reported[h.Summary] {
			continue
		}
		reported[at.String()] = true
		reported[h.Summary] = h.Summary == "Invalid multi-line string"
		d.report(d.fromHCL(h, at))
	}
}

// hclPlace matches a range in HCL's messages, such as ":3,5-12". fromHCL shortens it to ":3:5".
var hclPlace = regexp.MustCompile(`:([0-9]+),([0-9]+)-[0-9,]+`)

// fromHCL converts a diagnostic of HCL to a problem with a code and a fix.
func (d *decoder) fromHCL(h *hcl.Diagnostic, at diag.Range) diag.Problem {
	p := diag.Problem{
		Code: CodeSyntax, At: &at,
		Summary: lowerFirst(h.Summary), Detail: hclPlace.ReplaceAllString(h.Detail, ":$1:$2"),
		Fix: "correct the syntax at this place",
	}
	if h.Severity == hcl.DiagWarning {
		p.Severity = diag.Warning
	}
	for _, f := range syntaxFixes {
		if strings.HasPrefix(h.Summary, f.summary) {
			p.Code, p.Fix = f.code, f.fix
			break
		}
	}
	if d.sources.line(at) == "" { // the line may have a secret, and HCL may quote it
		p.Detail = ""
	}
	return p
}

// maxNesting is more than any inventory needs. HCL's recursive parser overflows its stack at much
// deeper nesting, which would end the process.
const maxNesting = 1000

// nesting returns where a file is nested too deeply. It runs before the parser, so it estimates the depth from
// characters: open brackets, consecutive prefix operators (! and -), and the ? of conditional expressions.
func nesting(f file) (at diag.Range, deep bool) {
	brackets, prefixes, conditions := 0, 0, 0
	line, start := 1, 0
	for i, c := range f.src {
		switch c {
		case '(', '[', '{':
			brackets++
		case ')', ']', '}':
			brackets = max(brackets-1, 0)
		case '?':
			conditions++
		case '\n':
			line, start, prefixes = line+1, i+1, 0
		}
		switch c {
		case '!', '-':
			prefixes++
		case ' ', '\t', '\r':
		default:
			prefixes = 0
		}
		if brackets > maxNesting || prefixes > maxNesting || conditions > 10*maxNesting {
			p := diag.Pos{Line: line, Column: i - start + 1}
			return diag.Range{File: f.name, Start: p, End: p}, true
		}
	}
	return diag.Range{}, false
}

// rangeOf converts a range from HCL.
func rangeOf(r hcl.Range) diag.Range {
	return diag.Range{
		File:  r.Filename,
		Start: diag.Pos{Line: r.Start.Line, Column: r.Start.Column},
		End:   diag.Pos{Line: r.End.Line, Column: r.End.Column},
	}
}

func lowerFirst(s string) string {
	if s == "" {
		return s
	}
	return strings.ToLower(s[:1]) + s[1:]
}
