package inventory

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/droverctl/drover/inventory/diag"
)

// This file loads inventories that are incomplete, or whose files are replaced in memory (Options.Instead). Shell
// completion needs the first; the commands that generate inventory files use both.

// LoadPart is like Load, but accepts an incomplete inventory: it does not report missing hosts or a missing
// cluster block.
func (o Options) LoadPart(paths ...string) (*Cluster, diag.Problems) {
	d := newDecoder()
	d.part = true
	return d.loadPaths(o, paths)
}

// partialCodes are the codes of problems that may occur only because the inventory is incomplete.
var partialCodes = []string{CodeNoCluster, CodeNoMasters, CodeUnknownMaster, CodeRouteReflectors, CodeWaiver}

// dropPartial discards the problems in partialCodes if the inventory is loaded by LoadPart.
func (d *decoder) dropPartial() {
	if d.part {
		d.problems = slices.DeleteFunc(d.problems, func(p diag.Problem) bool { return slices.Contains(partialCodes, p.Code) })
	}
}

// Holds reports whether a file with this name belongs to the inventory in paths. The file does not
// have to exist.
func Holds(name string, paths ...string) bool {
	name = filepath.Clean(name)
	for _, p := range paths {
		p = filepath.Clean(p)
		info, err := os.Stat(p)
		if p == name || err == nil && info.IsDir() && filepath.Dir(name) == p && isInventory(filepath.Base(name)) {
			return true
		}
	}
	return false
}

// instead returns the content with which Options.Instead replaces a file. If ok is true and src is nil, the
// file is treated as missing.
func (o Options) instead(name string) (src []byte, ok bool) {
	for other, src := range o.Instead {
		if filepath.Clean(other) == name {
			return src, true
		}
	}
	return nil, false
}

// withInstead applies Options.Instead to a list of files: it drops those that count as missing, and adds
// the new ones.
func (o Options) withInstead(names, paths []string) []string {
	var all []string
	for _, name := range names {
		if src, ok := o.instead(name); !ok || src != nil {
			all = append(all, name)
		}
	}
	for _, other := range sortedKeys(o.Instead) {
		name := filepath.Clean(other)
		if o.Instead[other] != nil && !slices.Contains(all, name) && Holds(name, paths...) {
			all = append(all, name)
		}
	}
	return all
}

// readFile returns the content of a file from Options.Instead, or else from disk.
func (o Options) readFile(name string) ([]byte, error) {
	src, ok := o.instead(name)
	switch {
	case !ok:
		return readFile(name)
	case len(src) > maxFile:
		return nil, tooLarge(name)
	}
	return src, nil
}
