package architecture

import (
	"go/token"
	"slices"
	"strings"
	"testing"
)

// within reports whether a package is one of trees, or below one.
func within(name string, trees ...string) bool {
	return slices.ContainsFunc(trees, func(tree string) bool { return name == tree || strings.HasPrefix(name, tree+"/") })
}

// layers, from the top: what a tree of packages may import of ours besides itself.
var layers = []struct {
	tree string
	may  []string
}{
	{"cmd/drover-lab", []string{"inventory", "examples", "provision/sim/bigiptest"}},
	{"cmd/drover", []string{"cmd/internal"}},
	{"cmd/internal", []string{"provision", "inventory"}},
	{"provision", []string{"manifests", "inventory"}},
	{"manifests", []string{"inventory/diag"}},
	{"inventory/diag", nil},
	{"inventory", []string{"inventory/diag"}},
	{"examples", nil},
}

// pure packages turn data into data.
var pure = []string{
	"inventory", "manifests", "provision/inspect/discover/fromhosts", "provision/inspect/discover/frompuppetdb",
	"provision/internal/bigip/bgp", "provision/internal/checks/allocatable", "provision/internal/checks/capacity",
	"provision/internal/checks/placement", "provision/internal/checks/preflight", "provision/internal/core/desired",
	"provision/internal/kubernetes/calico", "provision/internal/machine/membership", "provision/internal/machine/ospackage",
	"provision/internal/puppet/catalog", "provision/plan",
}

// reserved lists imports that only certain packages may use.
var reserved = []struct {
	what string
	by   []string
}{
	{"golang.org/x/crypto/ssh", []string{"provision/internal/fleet/ssh", "provision/internal/etcd/backup", "provision/sim/hosttest", "provision/sim/fleettest", "cmd/drover-lab"}},
	{"github.com/pkg/sftp", []string{"provision/internal/fleet/ssh", "provision/sim/hosttest", "cmd/drover-lab"}},
	{"github.com/spf13/cobra", []string{"cmd/internal/cli", "cmd/drover-lab/internal/cli"}},
	{"github.com/hashicorp/hcl/v2", []string{"inventory"}},
}

// checkImports keeps dependencies pointing one way, so that each layer can be read without those above it.
func checkImports(p pkg, report reporter) {
	for _, path := range wrongImports(p) {
		report(p.name()+" "+path, token.NoPos, "this import is not allowed")
	}
}

// operationOf returns the operation that a package belongs to, or "".
func operationOf(name string) string {
	below, ok := strings.CutPrefix(name, "provision/operation/")
	if !ok {
		return ""
	}
	operation, _, _ := strings.Cut(strings.TrimPrefix(below, "etcd/"), "/") // etcd only groups operations
	return operation
}

func wrongImports(p pkg) []string {
	var wrong []string
	for _, path := range p.Imports {
		ours, isOurs := strings.CutPrefix(path, module)
		bad := isOurs && !allowed(p.name(), ours)
		if within(p.name(), pure...) && p.name() != "inventory/tiertest" && (path == "net" || path == "net/http" || path == "os/exec") {
			bad = true
		}
		for _, r := range reserved {
			bad = bad || within(path, r.what) && !within(p.name(), r.by...)
		}
		if bad {
			wrong = append(wrong, path)
		}
	}
	return wrong
}

func allowed(from, to string) bool {
	if a, b := operationOf(from), operationOf(to); a != "" && b != "" && a != b {
		return false // steps that operations share belong in provision/internal/core/steps
	}
	if to == "provision/internal/fleet/ssh" && from != "provision/internal/fleet" {
		return false // only package fleet hands out writers, to the holder of the lock
	}
	if within(from, "provision") && within(to, "provision") {
		return pointsDown(from, to)
	}
	for _, l := range layers {
		if within(from, l.tree) {
			return within(to, l.tree) || within(to, l.may...)
		}
	}
	return false // a new tree: it needs a place among the layers
}

func TestImportRules(t *testing.T) {
	for from, to := range map[string]string{
		"inventory":                           "net",
		"inventory/diag":                      module + "inventory",
		"manifests":                           module + "provision/plan",
		"provision/plan":                      "os/exec",
		"provision/internal/checks/capacity":  "net/http",
		"provision/internal/kubernetes/kube":  "golang.org/x/crypto/ssh",
		"provision":                           module + "cmd/internal/view",
		"provision/internal/core/engine":      "github.com/spf13/cobra",
		"cmd/internal/cli":                    module + "cmd/drover-lab/internal/lab",
		"cmd/drover-lab/internal/lab":         module + "provision",
		"cmd/drover":                          "github.com/spf13/cobra",
		"provision/internal/core/steps/reset": module + "provision/internal/fleet/ssh",
		"provision/internal/core/resource":    "golang.org/x/crypto/ssh/agent",
		"provision/operation/upgrade":         module + "provision/operation/apply",
		"provision/operation/drain/x":         module + "provision/operation/remove/y",
		"somewhere":                           module + "inventory",
	} {
		if len(wrongImports(pkg{ImportPath: module + from, Imports: []string{to}})) == 0 {
			t.Errorf("%s may import %s", from, to)
		}
	}
	if wrong := wrongImports(pkg{ImportPath: module + "provision/internal/bigip/bgp", Imports: []string{"net/netip", module + "inventory/diag"}}); len(wrong) > 0 {
		t.Errorf("not allowed: %v", wrong)
	}
}
