package inventory

import (
	"strings"

	"github.com/hashicorp/hcl/v2/hclparse"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"github.com/droverctl/drover/inventory/diag"
)

// Files returns the names of the inventory files that Load would read for these paths.
func Files(paths ...string) ([]string, diag.Problems) {
	d := newDecoder()
	return d.list(paths), d.problems
}

// Format reads an inventory file and returns its text before and after HCL's canonical formatting. It writes
// nothing. JSON files and files that do not parse stay as they are.
func Format(name string) (before, after []byte, problems diag.Problems) {
	d := newDecoder()
	src, err := readFile(name)
	if err != nil {
		d.unreadable(name, err)
		return nil, nil, d.problems
	}
	f := file{name, src}
	if strings.HasSuffix(name, ".json") {
		return src, src, nil
	}
	d.files[name] = src
	d.sources.add(f)
	if _, ok := d.parse(hclparse.NewParser(), f); !ok {
		d.problems.Sort()
		d.sources.quote(d.problems)
		return src, src, d.problems
	}
	return src, hclwrite.Format(src), nil
}

// Layout applies HCL's canonical formatting to text, which does not have to parse.
func Layout(text []byte) []byte { return hclwrite.Format(text) }

// Quote returns text as an HCL string, with quotes.
func Quote(text string) string { return string(hclwrite.TokensForValue(cty.StringVal(text)).Bytes()) }
