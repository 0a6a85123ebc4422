package architecture

import (
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
)

// ownLimits are the packages that set time limits themselves: wait and ssh stretch them, the lock ends writes before
// its lease does, and the others run on the masters, without an inventory.
var ownLimits = []string{
	"provision/internal/wait", "provision/internal/fleet/ssh", "provision/internal/fleet/lock",
	"provision/controller", "provision/internal/machine/local",
}

// checkLimits finds time limits that timeout_factor does not stretch.
func checkLimits(p pkg, report reporter) {
	if !within(p.name(), "provision") || isFake(p.name()) || within(p.name(), ownLimits...) {
		return
	}
	inGo, inShell := regexp.MustCompile(`^context\.With(Timeout|Deadline)`), regexp.MustCompile(`(?i)(timeout|max-time)[ =][0-9]+`)
	for n := range p.nodes {
		if x, ok := n.(*ast.SelectorExpr); ok && inGo.MatchString(types.ExprString(x)) {
			report(p.name(), n.Pos(), "has a fixed time limit: use wait.WithTimeout")
		}
	}
	scripts, _ := filepath.Glob(filepath.Join(p.Dir, "*.sh")) // the pattern is valid
	for _, name := range scripts {
		text, err := os.ReadFile(name)
		if err != nil {
			report(name, token.NoPos, err.Error())
		}
		for _, found := range inShell.FindAllString(string(text), -1) {
			report(name, token.NoPos, found+" is a fixed time limit: write $((N * ${DROVER_FACTOR:-1}))")
		}
	}
}
