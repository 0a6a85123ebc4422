package inventory

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/inventory/guidetest"
)

// The reference of the inventory is generated from the grammar. Types, limits and defaults come
// from the loader.
func TestReference(t *testing.T) {
	r := referencePage{t: t, secrets: t.TempDir()}
	write(t, r.secrets, "sudo.secret", "correct horse\n")
	write(t, r.secrets, "bgp.secret", "correct horse\n")
	write(t, r.secrets, "bigip.secret", "correct horse\n")
	write(t, r.secrets, "registry.secret", "correct-horse\n")
	write(t, r.secrets, "company.crt", bigipCertificate(t))
	write(t, r.secrets, "bigip.crt", bigipCertificate(t))
	r.page.WriteString(`# Every block and attribute of the inventory

An inventory is one or more files that end in ` + "`.hcl`" + `. Each section below is a block, in the usual
order. Each attribute is shown as you would write it, with its type, what it does, and what holds
without it. The directory ` + "`examples/production`" + ` of drover's repository has an inventory that uses
most of them.

**On a cluster that exists**, ` + "`drover apply`" + ` makes what you changed. "Restarts" says which services
or pods that restarts; without that word, nothing restarts. Versions of Kubernetes, etcd, containerd,
runc and the CNI plugins, and Calico's minor version, are changed by ` + "`drover upgrade`" + `. Defaults of
versions are for a new cluster: one that exists keeps what it has.
`)
	specs := map[string]blockSpec{}
	for _, b := range rootSpec.blocks {
		specs[b.kind] = b
	}
	for _, kind := range order(rootSpec.blockNames()) {
		r.block(specs[kind])
	}
	r.functions()
	guidetest.Page(t, *update, "reference-inventory", r.page.String())
}

// order sorts blocks as in a typical inventory: required ones first, rarely used ones last.
func order(kinds []string) []string {
	first, last := []string{"cluster", "kube_master", "kube_node", "ssh"}, []string{"variable", "locals"}
	rest := slices.DeleteFunc(slices.Clone(kinds), func(k string) bool { return slices.Contains(first, k) || slices.Contains(last, k) })
	return slices.Concat(first, rest, last)
}

type referencePage struct {
	t       *testing.T
	page    strings.Builder
	secrets string // directory of the secret files in the examples
}

// block writes the section of the last spec. The other specs are the blocks around it.
func (r *referencePage) block(in ...blockSpec) {
	spec := in[len(in)-1]
	if spec.help == "" {
		r.t.Errorf("the block %s has no help", spec.kind)
	}
	if len(in) == 1 && spec.kind == string(RoleNode) {
		return // documented together with kube_master
	}
	title := spec.header()
	if len(in) == 1 && spec.kind == string(RoleMaster) {
		title += ", " + strings.Replace(title, string(RoleMaster), string(RoleNode), 1)
	}
	if len(in) > 1 {
		title += " in " + in[0].kind
		if in[0].kind == string(RoleMaster) {
			title += ", " + string(RoleNode)
		}
	}
	fmt.Fprintf(&r.page, "\n%s %s\n\n%s\n", strings.Repeat("#", len(in)+1), title, guidetest.Wrap(spec.help, ""))
	alike := r.sameAsOutside(in)
	for i, a := range spec.attrs {
		if i == 0 {
			r.page.WriteString("\n")
		}
		if !slices.Contains(alike, "`"+a.name+"`") {
			r.attribute(in, a)
		}
	}
	if len(alike) > 0 {
		text := fmt.Sprintf("The attributes %s are as in the block `%s` [of the inventory](#%s).", strings.Join(alike, ", "), spec.kind, spec.kind)
		r.page.WriteString(map[bool]string{true: "\n"}[len(alike) < len(spec.attrs)] + guidetest.Wrap(text, "") + "\n")
	}
	for _, inner := range spec.blocks {
		r.block(append(slices.Clone(in), inner)...)
	}
}

// sameAsOutside returns the attributes that are the same in the top-level block of this kind.
func (r *referencePage) sameAsOutside(in []blockSpec) []string {
	spec := in[len(in)-1]
	outside, ok := rootSpec.block(spec.kind)
	if len(in) == 1 || !ok {
		return nil
	}
	var names []string
	for _, a := range spec.attrs {
		if o, both := outside.attr(a.name); both && o == a {
			names = append(names, "`"+a.name+"`")
		}
	}
	return names
}

func (r *referencePage) attribute(in []blockSpec, a attrSpec) {
	name := in[len(in)-1].kind + "." + a.name
	if a.help == "" {
		r.t.Errorf("%s has no help", name)
	}
	if _, problems := r.load(in, a.sample(), a.with); len(problems) > 0 {
		r.t.Errorf("the example of %s does not load: %v", name, problems)
	}
	words := []string{a.help}
	unset := a.unset
	if unset == "" && !a.required {
		unset = r.unset(in, a)
	}
	switch {
	case a.required:
		words = append(words, "**Required.**")
	case unset == "":
		r.t.Errorf("%s does not say what holds without it", name)
	default:
		words = append(words, "Default: "+unset+".")
	}
	if a.fixed {
		words = append(words, "**It cannot be changed later.**")
	}
	if a.restarts != "" {
		words = append(words, "Restarts "+listedAnd(strings.Split(a.restarts, ", "))+".")
	}
	r.page.WriteString(guidetest.Item("", fmt.Sprintf("`%s` (%s): %s", a.sample(), r.kind(in, a), strings.Join(words, " "))))
}

// load loads an inventory with these lines in the innermost block, and everything that block needs.
func (r *referencePage) load(in []blockSpec, lines ...string) (*Cluster, diag.Problems) {
	var b strings.Builder
	if in[0].kind != clusterSpec.kind {
		b.WriteString("cluster \"prod1\" {}\n")
	}
	hosts := []string{"kube-master-1", "kube-master-2", "kube-master-3", "kube-node-1", "kube-node-2"}
	if in[0].kind == string(RoleMaster) || in[0].kind == string(RoleNode) {
		hosts = []string{"kube-master-9"}
	}
	for i, name := range hosts {
		fmt.Fprintf(&b, "%s %q {\n  address = \"10.90.0.%d\"\n}\n", strings.ReplaceAll(name[:len(name)-2], "-", "_"), name, 101+i)
	}
	for i, spec := range in {
		b.WriteString(strings.Replace(spec.header(), "NAME", spec.label, 1) + " {\n")
		for _, a := range spec.attrs {
			given := i == len(in)-1 && slices.ContainsFunc(lines, func(l string) bool { return strings.HasPrefix(l, a.name+" = ") })
			if a.required && !given {
				b.WriteString(a.sample() + "\n")
			}
		}
	}
	b.WriteString(strings.Join(lines, "\n") + "\n" + strings.Repeat("}\n", len(in)))
	text := strings.NewReplacer("/etc/drover/", r.secrets+"/", "AAAAC3Nz…", "AAAAC3NzaC1lZDI1NTE5AAAAIExample").Replace(b.String())
	return newDecoder().load(Options{}, []file{{"reference.hcl", []byte(text)}})
}

// unset returns the default value from the loader, or "" if there is none.
func (r *referencePage) unset(in []blockSpec, a attrSpec) string {
	c, problems := r.load(in, a.with)
	if c == nil {
		r.t.Errorf("%s without optional attributes does not load: %v", in[len(in)-1].kind, problems)
		return ""
	}
	text, err := json.Marshal(c)
	if err != nil {
		r.t.Fatal(err)
	}
	var at any
	if err := json.Unmarshal(text, &at); err != nil {
		r.t.Fatal(err)
	}
	for _, spec := range in {
		if spec.kind == clusterSpec.kind {
			continue // its attributes are at the top level of the Cluster
		}
		m, _ := at.(map[string]any)
		if at = m[spec.kind]; at == nil {
			at = m[spec.kind+"s"]
		}
		if list, ok := at.([]any); ok {
			at = list[len(list)-1]
		}
	}
	m, _ := at.(map[string]any)
	if s, ok := m[a.name+"_seconds"].(float64); ok {
		return "`\"" + strings.NewReplacer("m0s", "m", "h0m0s", "h").Replace(Seconds(s).Duration().String()) + "\"`"
	}
	if v, ok := m[a.name]; ok {
		text, err := json.Marshal(v)
		if err != nil {
			r.t.Fatal(err)
		}
		return "`" + string(text) + "`"
	}
	if a.example == "true" {
		return "`false`"
	}
	return ""
}

// forms describes string formats, by the code of the problem for a wrong string.
var forms = map[string]string{
	CodeAddress: "IPv4 address", CodeCIDR: "IPv4 network", CodeVersion: "version", CodeQuantity: "quantity",
	CodeURL: "URL", CodeDate: "date", CodeDuration: "duration",
}

var upToAMillion = regexp.MustCompile(`, (\d+) to 1000000$`)

// kind describes the type of an attribute and its allowed values.
func (r *referencePage) kind(in []blockSpec, a attrSpec) string {
	expr, diags := hclsyntax.ParseExpression([]byte(a.example), "", hcl.InitialPos)
	if diags.HasErrors() {
		r.t.Fatalf("%s: %v", a.name, diags)
	}
	ask := func(value string) diag.Problem {
		_, problems := r.load(in, a.name+" = "+value, a.with)
		i := slices.IndexFunc(problems, func(p diag.Problem) bool { return strings.HasPrefix(p.Summary, a.name+" ") })
		if i < 0 {
			return diag.Problem{}
		}
		return problems[i]
	}
	limits := func(value string) string {
		_, text, found := strings.Cut(ask(value).Fix, " from ")
		if !found {
			return ""
		}
		return upToAMillion.ReplaceAllString(", "+text, ", $1 or more")
	}
	switch e := expr.(type) {
	case *hclsyntax.TupleConsExpr:
		return "list of strings"
	case *hclsyntax.ObjectConsExpr:
		return "map"
	case *hclsyntax.ScopeTraversalExpr:
		return "type"
	case *hclsyntax.FunctionCallExpr:
		if !a.secret {
			return "string"
		}
		return "string, secret"
	case *hclsyntax.LiteralValueExpr:
		if e.Val.Type().FriendlyName() == "bool" {
			return "true or false"
		}
		return strings.Replace("number"+limits("1e15"), "0 on", "0 or more", 1)
	}
	p := ask(`"no such word"`)
	if words, ok := strings.CutPrefix(p.Fix, "use one of these: "); ok && p.Code == CodeChoice {
		return `"` + strings.ReplaceAll(words, ", ", `", "`) + `"`
	}
	if p.Code == CodeDuration {
		return "duration" + limits(`"999999h"`)
	}
	return cmp.Or(forms[p.Code], "string")
}

// calls has an example of each function. An empty result is evaluated.
var calls = []struct{ call, result string }{
	{`file("bgp.secret")`, "the text of a file, beside the inventory file that names it; it is secret"},
	{`env("BGP_PASSWORD")`, "the value of an environment variable; it is secret"},
	{`sensitive("a")`, "the same value, kept secret"},
	{`nonsensitive(env("SITE"))`, "the same value, to be used where it is shown"},
	{`cidrhost("10.90.0.0/24", 11)`, ""},
	{`cidrsubnet("10.100.0.0/16", 2, 1)`, ""},
	{`format("kube-node-%02d", 7)`, ""},
	{`join(", ", ["a", "b"])`, ""},
	{`split(",", "a,b")`, ""},
	{`replace("a-b", "-", "_")`, ""},
	{`lower("ESX-01")`, ""},
	{`upper("esx-01")`, ""},
	{`trimspace(" a ")`, ""},
	{`concat(["a"], ["b", "c"])`, ""},
	{`flatten([["a"], ["b", "c"]])`, ""},
	{`distinct(["a", "b", "a"])`, ""},
	{`sort(["b", "a"])`, ""},
	{`length(["a", "b"])`, ""},
	{`range(1, 4)`, ""},
	{`merge({ a = 1 }, { b = 2 })`, ""},
	{`keys({ a = 1, b = 2 })`, ""},
	{`values({ a = 1, b = 2 })`, ""},
	{`lookup({ a = 1 }, "b", 0)`, ""},
	{`try({ a = 1 }.b, 0)`, "the first argument that can be evaluated, here 0"},
	{`tonumber("7")`, ""},
	{`tostring(7)`, ""},
	{`toset(["a", "b", "a"])`, "a set: each element once, for `for_each`"},
}

// functions writes the table of functions.
func (r *referencePage) functions() {
	r.page.WriteString(`
## Functions

Expressions are those of HCL, as in Terraform: ` + "`\"${var.site}-1\"`, `a ? b : c`" + `,
` + "`[for x in list : upper(x)]`" + `.

| Call | Result |
|---|---|
`)
	all := functions("")
	for _, c := range calls {
		name, _, _ := strings.Cut(c.call, "(")
		if _, ok := all[name]; !ok {
			r.t.Errorf("there is no function %s", name)
		}
		delete(all, name)
		if c.result == "" {
			c.result = "`" + r.evaluate(c.call) + "`"
		}
		fmt.Fprintf(&r.page, "| `%s` | %s |\n", c.call, c.result)
	}
	for name := range all {
		r.t.Errorf("the function %s has no example", name)
	}
	r.page.WriteString(`
## Values of variables

Declare a variable with a ` + "`variable`" + ` block. The first of these that sets it counts:

1. ` + "`--var NAME=VALUE`" + `
2. ` + "`--var-file FILE`" + `: lines of ` + "`NAME = VALUE`" + `, or a JSON object; a later file counts more
3. the environment variable ` + "`" + envPrefix + "NAME`" + `
4. its ` + "`default`" + `
`)
}

func (r *referencePage) evaluate(call string) string {
	expr, diags := hclsyntax.ParseExpression([]byte(call), "", hcl.InitialPos)
	if diags.HasErrors() {
		r.t.Fatal(diags)
	}
	v, diags := expr.Value(newScope("", false).eval)
	if diags.HasErrors() {
		r.t.Fatalf("%s: %v", call, diags)
	}
	return strings.NewReplacer("{\n  ", "{ ", "\n}", " }", "\n  ", ", ").Replace(string(hclwrite.TokensForValue(v).Bytes()))
}

// listedAnd joins words with commas and "and".
func listedAnd(words []string) string {
	if last := len(words) - 1; last > 0 {
		return strings.Join(words[:last], ", ") + " and " + words[last]
	}
	return words[0]
}
