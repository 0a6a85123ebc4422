package architecture

import (
	"go/ast"
	"go/constant"
	"slices"
	"strings"
)

const hostPackage = module + "provision/host"

// checkScripts keeps shell code in .sh files, where shellcheck reads it and no value gets into it. A host.Code can
// then only come from go:embed, or from package host. Only that package and the transport start a shell. The trial of
// new programs is exempt: its script ends with a line for each question, whose arguments are quoted.
func checkScripts(p pkg, report reporter) {
	name := p.types.Name()
	if !within(p.name(), "provision") || p.ImportPath == hostPackage || name == "trial" || strings.HasSuffix(name, "test") {
		return
	}
	const fix = ": embed a .sh file as a host.Code, and give it its values with host.Header or host.Shell"
	for n := range p.nodes {
		x, ok := n.(ast.Expr)
		if !ok {
			continue
		}
		is, text := p.info.Types[x], ""
		if is.Value != nil && is.Value.Kind() == constant.String {
			text = constant.StringVal(is.Value)
		}
		call, isCall := x.(*ast.CallExpr)
		switch converted := isCall && p.info.Types[call.Fun].IsType(); {
		case (converted || text != "") && is.Type.String() == hostPackage+".Code":
			report(p.name(), n.Pos(), "makes shell code of a string"+fix)
		case slices.Contains([]string{"sh", "bash"}, text) && name != "ssh":
			report(p.name(), n.Pos(), "starts a shell"+fix)
		}
	}
}
