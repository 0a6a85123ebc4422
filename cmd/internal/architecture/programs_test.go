package architecture

import (
	"go/ast"
	"go/constant"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"mvdan.cc/sh/v3/syntax"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/inspect/readiness"
)

// optionalPrograms are called only where a script has found them, or their failure is provided for.
const optionalPrograms = "firewall-cmd iptables-legacy iptables-legacy-restore iptables-legacy-save nmcli ping script setpriv sudo"

// onBigIPs are called only there.
const onBigIPs = "bash imish"

const builtins = ": . [ break cd command continue echo eval exec exit export false kill printf pwd read return set shift test trap true ulimit umask unset wait"

// testPrograms holds the programs that scripts, commands and units call on a host against those that the preflight asks for.
func (tr *tree) testPrograms(t *testing.T) {
	calls, known := map[string]string{}, strings.Fields(builtins+" "+optionalPrograms+" "+onBigIPs)
	for _, p := range tr.packages {
		if !within(p.name(), "provision") && p.name() != "manifests" || strings.HasSuffix(p.types.Name(), "test") {
			continue
		}
		scripts, _ := filepath.Glob(filepath.Join(p.Dir, "*.sh"))
		for _, name := range scripts {
			known = append(known, shellCalls(t, name, calls)...)
		}
		units, _ := filepath.Glob(filepath.Join(p.Dir, "templates", "*"))
		for _, name := range units {
			text, _ := os.ReadFile(name)
			for _, m := range regexp.MustCompile(`(?m)^Exec\w+=[-+]*(?:/usr)?/s?bin/(\S+)`).FindAllSubmatch(text, -1) {
				calls[string(m[1])] = name
			}
		}
		for n := range p.nodes {
			if program := p.argv0(n); program != "" {
				calls[program] = p.name()
			}
		}
	}
	for _, sample := range []string{"curl", "tar", "getent", "findmnt", "haproxy", "sysctl"} {
		if calls[sample] == "" {
			t.Errorf("the call of %s was not found", sample)
		}
	}
	known = append(known, readiness.Programs(&inventory.Cluster{})...)
	for _, program := range slices.Sorted(maps.Keys(calls)) {
		if !slices.Contains(known, filepath.Base(program)) && !strings.HasPrefix(program, "/opt/drover/") {
			t.Errorf("%s calls %s, which the preflight does not ask for: add it to package ospackage", calls[program], program)
		}
	}
}

// argv0 returns the program of a field or variable such as Argv: []string{"ip", …}, or "".
func (p pkg) argv0(n ast.Node) (program string) {
	var name, value ast.Expr
	switch n := n.(type) {
	case *ast.KeyValueExpr:
		name, value = n.Key, n.Value
	case *ast.AssignStmt:
		name, value = n.Lhs[0], n.Rhs[0]
	}
	if name != nil && strings.EqualFold(types.ExprString(name), "argv") {
		ast.Inspect(value, func(n ast.Node) bool {
			if list, ok := n.(*ast.CompositeLit); ok && program == "" && len(list.Elts) > 0 && p.info.Types[list.Elts[0]].Value != nil {
				program = constant.StringVal(p.info.Types[list.Elts[0]].Value)
			}
			return true
		})
	}
	return program
}

// shellCalls adds what a script calls by name to calls, and returns the functions that it defines.
func shellCalls(t *testing.T, name string, calls map[string]string) (functions []string) {
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	file, err := syntax.NewParser().Parse(strings.NewReader(string(text)), name)
	if err != nil {
		t.Fatal(err)
	}
	runsNext := strings.Fields("-exec ask env exec look nice nohup setsid systemd-run timeout xargs")
	isName := regexp.MustCompile(`^[a-z/][\w./-]*$`)
	syntax.Walk(file, func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.FuncDecl:
			functions = append(functions, n.Name.Value)
		case *syntax.CallExpr:
			due := true // the next name is that of a program
			for i, arg := range n.Args {
				word := arg.Lit()
				switch {
				case due && isName.MatchString(word):
					calls[word], due = name, slices.Contains(runsNext, word)
				case word == "-exec":
					due = true
				case i == 0, word == "" && n.Args[i-1].Lit() != "timeout" && text[arg.Pos().Offset()] != '-': // the program is in a variable
					due = false
				}
			}
		}
		return true
	})
	return functions
}
