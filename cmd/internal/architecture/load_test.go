package architecture

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const module = "github.com/droverctl/drover/"

// pkg is a package as `go list` describes it, with its syntax and types.
type pkg struct {
	ImportPath, Dir, Export string
	GoFiles, Imports        []string

	files []*ast.File
	types *types.Package
	info  *types.Info
}

func (p pkg) name() string { return strings.TrimPrefix(p.ImportPath, module) }

// tree is the module's non-test code.
type tree struct {
	packages  []pkg
	positions *token.FileSet
	importer  types.Importer
}

func load(t *testing.T) *tree {
	t.Helper()
	// The same settings as `make build`, so that the export data is in the build cache already.
	list := exec.Command("go", "list", "-trimpath", "-deps", "-export", "-json=ImportPath,Dir,Export,GoFiles,Imports", module+"...")
	list.Env, list.Stderr = append(os.Environ(), "CGO_ENABLED=0"), os.Stderr
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	exports := map[string]string{}
	tr := &tree{positions: token.NewFileSet()}
	tr.importer = importer.ForCompiler(tr.positions, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); { // dependencies come first
		var p pkg
		if err := d.Decode(&p); err != nil {
			t.Fatal(err)
		}
		exports[p.ImportPath] = p.Export
		if strings.HasPrefix(p.ImportPath, module) && len(p.GoFiles) > 0 {
			tr.packages = append(tr.packages, tr.parse(t, p, nil))
		}
	}
	if len(tr.packages) < 20 {
		t.Fatalf("found only %d packages", len(tr.packages))
	}
	return tr
}

// parse adds syntax and types to p. A non-nil source replaces the content of its files.
func (tr *tree) parse(t *testing.T, p pkg, source any) pkg {
	t.Helper()
	for _, name := range p.GoFiles {
		f, err := parser.ParseFile(tr.positions, filepath.Join(p.Dir, name), source, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		p.files = append(p.files, f)
	}
	p.info = &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Selections: map[*ast.SelectorExpr]*types.Selection{}}
	var err error
	if p.types, err = (&types.Config{Importer: tr.importer}).Check(p.ImportPath, tr.positions, p.files, p.info); err != nil {
		t.Fatal(err)
	}
	return p
}

// example returns a package of one file that exists only in a test.
func (tr *tree) example(t *testing.T, name, source string) pkg {
	t.Helper()
	p := tr.parse(t, pkg{ImportPath: module + name, GoFiles: []string{"x.go"}}, source)
	for _, imported := range p.types.Imports() {
		p.Imports = append(p.Imports, imported.Path())
	}
	return p
}

// nodes iterates over the syntax of all files.
func (p pkg) nodes(yield func(ast.Node) bool) {
	for _, f := range p.files {
		for n := range ast.Preorder(f) {
			if !yield(n) {
				return
			}
		}
	}
}
