package inventory

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/droverctl/drover/inventory/diag"
)

// This file checks the structure of one HCL block against its spec, the grammar of that kind of block. It reports
// unknown, missing and duplicate contents.

// decoder builds the Cluster and collects the problems of all files.
type decoder struct {
	cluster  *Cluster
	problems diag.Problems
	files    map[string][]byte // contents by file name
	sources  sources           // the lines that problems may quote, without secrets
	start    diag.Range        // start of the first file, where inventory-wide problems are reported

	seen map[string]diag.Range // blocks that may occur only once, by kind
	// rows is true while the elements (rows) of a for_each are decoded. repeated holds the source positions
	// that the rows share: a problem there is reported once, for the first row.
	rows     bool
	repeated map[diag.Range]bool
	// incomplete is set when part of the inventory could not be read. Blocks that seem to be
	// missing may be in that part, so they are not reported.
	incomplete bool
	part       bool // only a part of the inventory is loaded; see LoadPart
}

func newDecoder() *decoder {
	s := sources{}
	return &decoder{
		cluster: defaults(s), sources: s,
		files: map[string][]byte{}, seen: map[string]diag.Range{}, repeated: map[diag.Range]bool{},
	}
}

// report records a problem. Within a for_each it also notes the position, so that repeats can be dropped later.
func (d *decoder) report(p diag.Problem) {
	if d.rows {
		d.repeated[*p.At] = true
	}
	d.problems = append(d.problems, p)
}

// newBlock returns a block without a header: a whole file, or a file of variables.
func (d *decoder) newBlock(spec blockSpec, s scope) *block {
	return &block{formats: formats{values{
		d: d, spec: spec, scope: s, title: spec.kind,
		where: Where{Attrs: map[string]diag.Range{}}, meant: map[string]bool{},
	}}}
}

// block is one block of the inventory before it is decoded. Its contents are checked against its
// spec; its attributes are not evaluated yet.
type block struct {
	formats
	raw hcl.Blocks // the nested blocks
}

// formats parses attribute values that have a syntax of their own, such as addresses, URLs and
// durations.
type formats struct{ values }

// values evaluates the attributes of a block to strings, numbers, lists and maps.
type values struct {
	d     *decoder
	spec  blockSpec
	scope scope  // the functions and variables that expressions can use
	title string // for messages: kube_node "web-1"
	name  string // the block's label
	where Where  // positions of the block and of its attributes
	attrs hcl.Attributes
	// meant holds the attributes that were written with a spelling mistake. They are not reported
	// as missing.
	meant map[string]bool
}

// open checks a block's contents. It reports blocks and attributes that are not allowed there, and
// those that are missing.
func (d *decoder) open(spec blockSpec, raw *hcl.Block, s scope) *block {
	b := d.newBlock(spec, s)
	b.where.Block = rangeOf(raw.DefRange)
	if len(raw.Labels) > 0 {
		b.name = raw.Labels[0]
		b.title = fmt.Sprintf("%s %q", spec.kind, b.name)
		b.where.Attrs["name"] = rangeOf(raw.LabelRanges[0])
		if _, native := raw.Body.(*hclsyntax.Body); !native {
			b.where.Block = b.where.Attrs["name"] // in JSON the header would only be {
		}
		b.checkName()
	}
	b.read(raw.Body)
	b.missing()
	return b
}

// read fills b.attrs and b.raw from a body in HCL's native syntax or in JSON, and reports unknown names. A free
// block, such as locals, accepts attributes of any name. scope.broken means that the file has syntax errors.
func (b *block) read(body hcl.Body) {
	if native, ok := body.(*hclsyntax.Body); ok {
		b.unknown(native)
		// HCL's diagnostics would repeat what unknown has reported.
		if b.spec.free {
			b.attrs, _ = native.JustAttributes()
			return
		}
		content, _, _ := native.PartialContent(b.spec.hcl())
		b.attrs, b.raw = content.Attributes, content.Blocks
		return
	}
	if b.spec.free {
		attrs, diags := body.JustAttributes()
		b.attrs = attrs
		b.d.syntax(diags, b.where.Block.File)
		return
	}
	content, diags := body.Content(b.spec.hcl())
	b.attrs, b.raw = content.Attributes, content.Blocks
	diags = slices.DeleteFunc(diags, b.unknownProperty)
	if !b.scope.broken { // otherwise HCL would report the gaps that its parser left
		b.d.syntax(diags, b.where.Block.File)
	}
}

// unknown reports blocks and attributes of a native HCL body that are not in the spec.
func (b *block) unknown(body *hclsyntax.Body) {
	for _, name := range sortedKeys(body.Attributes) {
		if _, ok := b.spec.attr(name); !ok {
			b.unknownAttr(name, rangeOf(body.Attributes[name].NameRange), rangeOf(body.Attributes[name].SrcRange))
		}
	}
	for _, raw := range body.Blocks {
		spec, ok := b.spec.block(raw.Type)
		if !ok {
			b.unknownBlock(raw.Type, rangeOf(raw.TypeRange))
			continue
		}
		b.checkLabels(spec, raw)
	}
}

// unknownProperty reports whether h is HCL's diagnostic for an unknown name in JSON, and adds the
// problem for it. In JSON a block and an attribute look the same.
func (b *block) unknownProperty(h *hcl.Diagnostic) bool {
	if h.Summary != "Extraneous JSON object property" || h.Subject == nil {
		return false
	}
	var name string
	text := h.Subject.SliceBytes(b.d.files[h.Subject.Filename])
	if json.Unmarshal(text, &name) != nil {
		return false
	}
	at := rangeOf(*h.Subject)
	if nearest(name, b.spec.blockNames()) != "" || len(b.spec.attrs) == 0 {
		b.unknownBlock(name, at)
	} else {
		b.unknownAttr(name, at, rangeOf(*h.Context))
	}
	return true
}

// unknownAttr reports an attribute that is not in the spec. at is the position of its name, and whole includes its
// value. If the name resembles that of a secret attribute, the source lines are hidden.
func (b *block) unknownAttr(name string, at, whole diag.Range) {
	meant, _ := b.spec.attr(nearest(name, b.spec.attrNames()))
	b.meant[meant.name] = true
	if meant.secret || b.spec.kind == "registry" { // other tools have logins under many names
		b.d.sources.hide(whole)
	}
	p := diag.Problem{
		Code: CodeUnknownAttribute, At: &at,
		Summary: fmt.Sprintf("%s has no attribute %q", b.title, name),
		Fix:     suggest(name, b.spec.attrNames()),
	}
	if b.spec.kind == "" {
		p.Summary = fmt.Sprintf("attribute %q is outside of any block", name)
		p.Fix = "move it into the block it belongs to, one of: " + strings.Join(b.spec.blockNames(), ", ")
	}
	if all, ok := rootSpec.block(b.spec.kind); ok && slices.Contains(all.attrNames(), name) { // in a host's block of that kind
		p.Fix = fmt.Sprintf("it is the same for all hosts: move it into the %s block of the inventory", all.kind)
	}
	if inner, ok := b.spec.block(name); ok {
		p.Fix = fmt.Sprintf("%s is a block: write %s { … }, without =", name, inner.header())
	}
	b.d.report(p)
}

// unknownBlock reports a nested block that is not in the spec.
func (b *block) unknownBlock(kind string, at diag.Range) {
	b.d.incomplete = true
	p := diag.Problem{
		Code: CodeUnknownBlock, At: &at,
		Summary: fmt.Sprintf("there is no block %q", kind),
		Fix:     suggest(kind, b.spec.blockNames()),
	}
	if b.spec.kind != "" {
		p.Summary = fmt.Sprintf("%s has no block %q", b.title, kind)
	}
	if a, ok := b.spec.attr(kind); ok {
		p.Fix = fmt.Sprintf("%s is an attribute: write %s", kind, a.sample())
	} else if b.spec.free {
		p.Fix = fmt.Sprintf("remove it, or write %s = …; only attributes are allowed here", kind)
	} else if len(b.spec.blocks) == 0 {
		p.Fix = fmt.Sprintf("remove it; %s has only attributes: %s", b.spec.kind, strings.Join(b.spec.attrNames(), ", "))
	}
	b.d.report(p)
}

// checkLabels reports a nested block with the wrong number of labels: a named block has one, others have none.
func (b *block) checkLabels(spec blockSpec, raw *hclsyntax.Block) {
	want := 0
	if spec.named {
		want = 1
	}
	if len(raw.Labels) == want {
		return
	}
	b.d.incomplete = true
	at := raw.TypeRange
	summary := fmt.Sprintf("%s needs a name", spec.kind)
	if len(raw.Labels) > want {
		at = raw.LabelRanges[want]
		summary = fmt.Sprintf("%s takes one name only", spec.kind)
		if want == 0 {
			summary = fmt.Sprintf("%s takes no name", spec.kind)
		}
	}
	b.d.report(diag.Problem{
		Code: CodeBlockName, At: rangeOf(at).Ptr(), Summary: summary,
		Fix: fmt.Sprintf("write %s { … }", spec.header()),
	})
}

// missing reports required attributes that are absent, unless a syntax error may hide them.
func (b *block) missing() {
	if b.scope.broken {
		return
	}
	for _, a := range b.spec.attrs {
		if _, ok := b.attrs[a.name]; a.required && !ok && !b.meant[a.name] {
			b.reportMissing(a, b.where.Block)
		}
	}
}

func (b *values) reportMissing(a attrSpec, at diag.Range) {
	b.d.report(diag.Problem{
		Code: CodeMissingAttribute, At: &at,
		Summary: fmt.Sprintf("%s lacks %s", b.title, a.name),
		Fix:     "add " + a.sample(),
	})
}

// each opens the blocks in b and calls do for each. seen records the kinds that have occurred. first is false for
// the second and later occurrences of a block that may occur only once. Their problems are still reported.
func (b *block) each(seen map[string]diag.Range, do func(inner *block, first bool)) {
	for _, raw := range b.raw {
		spec, _ := b.spec.block(raw.Type)
		inner := b.d.open(spec, raw, b.scope)
		before, again := seen[raw.Type]
		if again && !spec.several {
			inner.reportDuplicate(before)
		} else {
			seen[raw.Type] = inner.where.Block
		}
		do(inner, !again || spec.several)
	}
}

// extract opens b's blocks of one kind and removes them from b, so that they are read before all
// others.
func (b *block) extract(kind string, do func(inner *block)) {
	var rest hcl.Blocks
	for _, raw := range b.raw {
		if raw.Type != kind {
			rest = append(rest, raw)
			continue
		}
		spec, _ := b.spec.block(kind)
		do(b.d.open(spec, raw, b.scope))
	}
	b.raw = rest
}

// withVariables returns a copy of b with other variables for its expressions.
func (b *block) withVariables(vars map[string]cty.Value) *block {
	other := *b
	other.scope.eval = &hcl.EvalContext{Functions: b.scope.eval.Functions, Variables: vars}
	return &other
}

func (b *block) reportDuplicate(before diag.Range) {
	p := diag.Problem{
		Code: CodeDuplicateBlock, At: &b.where.Block,
		Summary: fmt.Sprintf("%s occurs again", b.spec.kind),
		Detail:  fmt.Sprintf("The first one is at %s.", before),
		Fix:     "move its contents into the first one",
	}
	if b.spec.kind == clusterSpec.kind {
		p.Code, p.Summary = CodeSeveralClusters, "an inventory describes one cluster, and this is a second one"
		p.Fix = "keep one cluster block, and write an inventory for each cluster"
	}
	b.d.report(p)
}

func sortedKeys[V any](m map[string]V) []string {
	keys := make([]string, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}
