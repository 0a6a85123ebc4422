package cli

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory/guidetest"
)

// environment are the variables that drover reads. Some are read by libraries.
var environment = []struct {
	name, help string
	library    bool
}{
	{name: "DROVER_INVENTORY", help: "The inventory, if there is no `--inventory`. Separate several files and directories with `:`."},
	{name: "DROVER_VAR_", help: "The value of the inventory's variable NAME. `--var` and `--var-file` override it."},
	{name: "DROVER_CONTROLLER", help: "The path of the same version of drover for linux/amd64, which the masters get as their controller. Without it, drover sends itself if it is built for that platform."},
	{name: "DROVER_TODAY", help: "The day, as in `2027-06-30`, for which `validate` and `status` tell the end of a version's support. Without such a day, today."},
	{name: "SSH_AUTH_SOCK", help: "The socket of ssh-agent. `IdentityAgent` in ssh_config overrides it."},
	{name: "HOME", help: "Where `.ssh` is: keys, `config` and `known_hosts`. Without it, the user's home directory."},
	{name: "XDG_STATE_HOME", help: "The directory in which drover keeps the logs of runs, in `drover/runs`. Without it, `~/.local/state`. `--log-dir` overrides it."},
	{name: "XDG_CACHE_HOME", help: "The directory in which drover keeps Calico's manifest, in `drover`, so that a look at a cluster needs no mirror. Without it, `~/.cache`.", library: true},
	{name: "TMPDIR", help: "Where drover keeps a program while it sends it to hosts. Without it, `/var/tmp`."},
	{name: "TERM", help: "`dumb` shows progress as plain lines."},
	{name: "NO_COLOR", help: "Any value takes the colors away."},
	{name: "SUDO_USER", help: "Who called sudo. The log of a run names that user, and so does a new kubeconfig."},
	{name: "KUBECONFIG", help: "The file to which `drover kubeconfig` adds the cluster. Without it, `~/.kube/config`.", library: true},
	{name: "HTTPS_PROXY", help: "The proxy through which drover itself downloads from `https://` addresses. Hosts do not use it.", library: true},
	{name: "HTTP_PROXY", help: "The same for `http://` addresses.", library: true},
	{name: "NO_PROXY", help: "Hosts and networks for which no proxy is used, separated by commas.", library: true},
}

// The reference tells of every variable that the code reads.
func TestReferenceOfEnvironment(t *testing.T) {
	read := variablesRead(t)
	var b strings.Builder
	b.WriteString(`# Environment variables

drover reads these variables where it runs. It sends none of them to hosts. An inventory can read
others with ` + "`env(\"NAME\")`" + `.

`)
	var told []string
	for _, v := range environment {
		if !v.library && !slices.Contains(read, v.name) {
			t.Errorf("the reference tells of %s, which nothing reads", v.name)
		}
		told = append(told, v.name)
		name := v.name
		if strings.HasSuffix(name, "_") {
			name += "NAME"
		}
		b.WriteString(guidetest.Item("", "`"+name+"`: "+v.help))
	}
	for _, name := range read {
		if !slices.Contains(told, name) {
			t.Errorf("the reference does not tell of %s", name)
		}
	}
	guidetest.Page(t, flag.Lookup("update").Value.String() == "true", "reference-environment", b.String())
}

// variablesRead are the names with which the product's code asks for a variable.
func variablesRead(t *testing.T) []string {
	t.Helper()
	var names []string
	for _, tree := range []string{"inventory", "provision", "cmd/internal", "cmd/drover"} {
		err := filepath.WalkDir(filepath.Join("../../..", tree), func(path string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case d.IsDir() && strings.HasSuffix(path, "test"):
				return filepath.SkipDir
			case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
				return nil
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
			if err != nil {
				return err
			}
			ast.Inspect(file, func(n ast.Node) bool {
				if call, ok := n.(*ast.CallExpr); ok && len(call.Args) == 1 && asksForVariable(call.Fun) {
					names = append(names, literals(file, call.Args[0])...)
				}
				return true
			})
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func asksForVariable(function ast.Expr) bool {
	name := ""
	switch f := function.(type) {
	case *ast.Ident:
		name = f.Name
	case *ast.SelectorExpr:
		name = f.Sel.Name
	}
	return slices.Contains([]string{"getenv", "lookupenv"}, strings.ToLower(name))
}

// literals are the texts in an expression, and in the constants of the file that it names.
func literals(file *ast.File, e ast.Expr) (all []string) {
	ast.Inspect(e, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BasicLit:
			if text, err := strconv.Unquote(n.Value); err == nil && strings.Trim(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_") == "" {
				all = append(all, text)
			}
		case *ast.Ident:
			if o := file.Scope.Lookup(n.Name); o != nil && o.Kind == ast.Con {
				if spec, ok := o.Decl.(*ast.ValueSpec); ok && len(spec.Values) == 1 {
					all = append(all, literals(file, spec.Values[0])...)
				}
			}
		}
		return true
	})
	return all
}
