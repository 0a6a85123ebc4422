package inventory

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclparse"
	"github.com/zclconf/go-cty/cty"
)

// maxFile is the largest inventory file in bytes. A thousand hosts need a fifth of it. Without a
// limit, a file such as /dev/zero would fill the memory.
const maxFile = 1 << 20

// file is one inventory file. A name that ends in .json means HCL's JSON form.
type file struct {
	name string
	src  []byte
}

// Load reads the inventory in these files and directories. Of a directory it reads *.hcl and
// *.hcl.json, not in subdirectories. The Cluster is nil if one of the problems is an error; with
// warnings only, it is not. Problems are sorted by position and have their source lines.
//
// A loaded inventory may still lack what a cluster needs. Check that with Cluster.ReadyToProvision.
func Load(paths ...string) (*Cluster, diag.Problems) { return Options{}.Load(paths...) }

// Load is like the function Load, with these options.
func (o Options) Load(paths ...string) (*Cluster, diag.Problems) {
	return newDecoder().loadPaths(o, paths)
}

// loadPaths reads the files that paths stand for and loads them. o.Instead can replace, add or hide files.
func (d *decoder) loadPaths(o Options, paths []string) (*Cluster, diag.Problems) {
	var files []file
	for _, name := range o.withInstead(d.list(paths), paths) {
		src, err := o.readFile(name)
		if err != nil {
			d.unreadable(name, err)
			continue
		}
		files = append(files, file{name, src})
	}
	return d.load(o, files)
}

// load parses the files, evaluates variables and locals, decodes the blocks, and validates the result. It continues
// after a mistake, so that all problems are reported at once.
func (d *decoder) load(o Options, files []file) (*Cluster, diag.Problems) {
	if len(files) > 0 {
		d.start = diag.Range{File: files[0].name, Start: diag.Pos{Line: 1, Column: 1}, End: diag.Pos{Line: 1, Column: 1}}
	}
	roots := d.parseAll(files)
	vars := d.variables(roots, o)
	locals := d.locals(roots, vars)
	for _, f := range roots {
		d.blocks(f.withVariables(map[string]cty.Value{"var": object(vars), "local": object(locals)}))
	}
	if len(files) > 0 {
		d.checkSettings(d.cluster) // flags and configuration for etcd and Kubernetes
		d.checkProtections(d.cluster)
		d.fill(d.cluster) // defaults that depend on other values
		validator{d}.validate()
	}
	d.dropRepeated() // the same problem in several elements of a for_each
	d.dropPartial()  // for LoadPart: problems that only an incomplete inventory causes
	d.problems.Sort()
	d.sources.quote(d.problems)
	if d.problems.HasErrors() {
		return nil, d.problems
	}
	return d.cluster, d.problems
}

// parseAll parses the files and returns the top level of each.
func (d *decoder) parseAll(files []file) []*block {
	parser := hclparse.NewParser()
	var roots []*block
	for _, f := range files {
		d.files[f.name] = f.src
		d.sources.add(f)
		body, ok := d.parse(parser, f)
		root := d.newBlock(rootSpec, newScope(filepath.Dir(f.name), !ok))
		root.title = "the inventory"
		root.where.Block = rangeOf(body.MissingItemRange())
		root.read(body)
		roots = append(roots, root)
	}
	return roots
}

// parse returns the body of a file. If the file does not parse, ok is false and the body has what
// could be read.
func (d *decoder) parse(parser *hclparse.Parser, f file) (body hcl.Body, ok bool) {
	if at, deep := nesting(f); deep {
		d.incomplete = true
		d.report(diag.Problem{
			Code: CodeSyntax, At: &at,
			Summary: "the file is nested too deeply", Fix: "check that this file is an inventory",
		})
		return hcl.EmptyBody(), false
	}
	parse := parser.ParseHCL
	if strings.HasSuffix(f.name, ".json") {
		parse = parser.ParseJSON
	}
	parsed, diags := parse(f.src, f.name)
	d.syntax(diags, f.name)
	if parsed == nil || parsed.Body == nil {
		return hcl.EmptyBody(), false
	}
	return parsed.Body, !diags.HasErrors()
}

// list returns the names of the inventory files that paths stand for, without duplicates.
func (d *decoder) list(paths []string) []string {
	var names []string
	for _, p := range paths {
		in, err := filesIn(filepath.Clean(p))
		if err != nil {
			d.unreadable(p, err)
		}
		for _, name := range in {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	if len(paths) == 0 {
		d.unreadable("inventory", errors.New("no file or directory given"))
	}
	return names
}

// filesIn returns path itself, or the sorted inventory files in the directory path.
func filesIn(path string) ([]string, error) {
	info, err := os.Stat(path)
	if err != nil || !info.IsDir() {
		return []string{path}, nil // reading the file returns the error
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		if isInventory(e.Name()) && !e.IsDir() {
			names = append(names, filepath.Join(path, e.Name()))
		}
	}
	if len(names) == 0 {
		return nil, errors.New("the directory has no *.hcl or *.hcl.json file")
	}
	return names, nil
}

// isInventory reports whether a directory entry is an inventory file. It excludes the hidden files
// that editors create.
func isInventory(name string) bool {
	return !strings.HasPrefix(name, ".") && (strings.HasSuffix(name, ".hcl") || strings.HasSuffix(name, ".hcl.json"))
}

// unreadable reports a file that cannot be read. It marks the inventory as incomplete, so that the blocks in that
// file are not reported as missing too.
func (d *decoder) unreadable(name string, err error) {
	d.incomplete = true
	reason := err.Error()
	if pathErr := (*fs.PathError)(nil); errors.As(err, &pathErr) {
		reason = pathErr.Err.Error()
	}
	d.report(diag.Problem{
		Code: CodeUnreadable, At: &diag.Range{File: name}, Err: err,
		Summary: "cannot read the inventory: " + reason,
		Fix:     "name an inventory with -i: a file, or a directory of *.hcl and *.hcl.json files, that this user may read",
	})
}

// readFile reads a regular file of at most maxFile bytes. Reading a device or a pipe may never end.
func readFile(name string) ([]byte, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, &fs.PathError{Op: "read", Path: name, Err: errors.New("not a regular file")}
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if err == nil && len(b) > maxFile {
		err = tooLarge(name)
	}
	return b, err
}

func tooLarge(name string) error {
	return &fs.PathError{Op: "read", Path: name, Err: fmt.Errorf("larger than %d KiB", maxFile>>10)}
}
