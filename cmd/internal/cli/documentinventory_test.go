package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
)

// What people can copy into their inventory is valid. What has a cluster block is an
// inventory as it stands; the rest is a part of one.
func TestDocumentedInventories(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "bgp.secret") // stands in for the reader's file
	if err := os.WriteFile(secret, []byte("s3cret"), 0o600); err != nil {
		t.Fatal(err)
	}
	certificate, err := filepath.Abs(filepath.Join(repository, "inventory/testdata/bigip.crt"))
	if err != nil {
		t.Fatal(err)
	}
	files := strings.NewReplacer("/etc/drover/bgp.secret", secret, "/etc/drover/bigip.secret", secret, "/etc/drover/bigip.crt", certificate,
		"/etc/drover/registry.secret", secret, "/etc/drover/company.crt", certificate)
	seen := 0
	for _, d := range documents(t) {
		for _, f := range d.fences {
			if f.language != "hcl" {
				continue
			}
			seen++
			// The lines before make the places in messages those in the document.
			text := strings.Repeat("\n", f.line-1) + files.Replace(f.code)
			name := filepath.Join(t.TempDir(), "page.hcl")
			o := inventory.Options{Instead: map[string][]byte{name: []byte(text)}}
			var c *inventory.Cluster
			var problems diag.Problems
			if strings.Contains(text, "\ncluster ") {
				if c, problems = o.Load(name); c != nil {
					problems = append(problems, c.ReadyToProvision()...)
				}
			} else {
				c, problems = o.LoadPart(name)
			}
			if c == nil || problems.HasErrors() {
				t.Errorf("%s:%d: %v", d.name, f.line, problems)
			}
		}
	}
	if seen < 20 {
		t.Errorf("only %d inventories found", seen)
	}
}
