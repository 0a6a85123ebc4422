package components

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io/fs"
	"runtime"

	"golang.org/x/mod/modfile"

	"github.com/droverctl/drover/cmd/drover-lab/internal/components/internal/gotool"
)

// recipe describes how to build one set of release files and images. It is declarative, except for the
// function that packages the compiled binaries.
type recipe struct {
	name    string
	version string // without a leading v
	// revision is part of the cache key. Increase it when a change of pack or keep changes the
	// result.
	revision int
	// optional sets are built and listed only when they are asked for by name.
	optional bool
	module   *module
	builds   []gotool.Build
	needs    []string // sets whose files this one is made from
	commands []string // required commands besides go
	apt      []string // the Debian packages that provide the commands
	space    int64    // bytes it takes at its peak, build cache included
	releases []release
	images   []string // names with registry and tag
	keep     []string // programs to keep for dependent sets and for tests
	pack     func(ctx context.Context, w *work) error
}

// module is a pinned tool module.
type module struct {
	Mod     []byte            `json:"mod"`
	Sum     []byte            `json:"sum"`
	Sources map[string][]byte `json:"sources,omitempty"` // our own programs
}

// release is one file of an upstream release.
type release struct {
	Component string `json:"component"`
	Path      string `json:"path"`
	// Sums is where upstream publishes its digest, under the mirror's root.
	Sums string `json:"sums,omitempty"`
	// Pinned is the digest of upstream's file. It is only checked for downloads, because a locally compiled
	// file differs.
	Pinned string `json:"pinned,omitempty"`
}

// inputs is all that the result of a recipe depends on.
type inputs struct {
	Name, Version string
	Revision      int
	Arch          string
	Go            string
	GoRevision    int
	Module        *module
	Builds        []gotool.Build
	Needs         []string
	Releases      []release
	Images        []string
	Download      bool
}

// key returns the cache key of r, derived from its inputs. needs are the keys of its dependencies, in the
// order of r.needs.
func (r recipe) key(goVersion string, needs []string, download bool) (string, error) {
	in := inputs{
		Name: r.name, Version: r.version, Revision: r.revision, Arch: runtime.GOARCH,
		Releases: r.releases, Images: r.images, Download: download,
	}
	if !download {
		in.Module, in.Builds, in.Needs = r.module, r.builds, needs
		if r.module != nil {
			in.Go, in.GoRevision = goVersion, gotool.Revision
		}
	}
	raw, err := json.Marshal(in)
	if err != nil {
		return "", fmt.Errorf("key of %s: %w", r.name, err)
	}
	sum := sha256.Sum256(raw)
	return hex.EncodeToString(sum[:]), nil
}

// readModule reads NAME.mod and NAME.sum; a module without requirements has no sums.
func readModule(files fs.FS, name string) (*module, error) {
	mod, err := fs.ReadFile(files, "components/"+name+".mod")
	if err != nil {
		return nil, fmt.Errorf("component module %s: %w", name, err)
	}
	m := &module{Mod: mod}
	if sum, err := fs.ReadFile(files, "components/"+name+".sum"); err == nil {
		m.Sum = sum
	}
	return m, nil
}

// requires is the version of a module that m requires: the one place where a
// component's version is written down.
func (m *module) requires(path string) (string, error) {
	f, err := modfile.ParseLax("go.mod", m.Mod, nil)
	if err != nil {
		return "", fmt.Errorf("component module: %w", err)
	}
	for _, r := range f.Require {
		if r.Mod.Path == path {
			return r.Mod.Version, nil
		}
	}
	return "", fmt.Errorf("component module %s does not require %s", f.Module.Mod.Path, path)
}
