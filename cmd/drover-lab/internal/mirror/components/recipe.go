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

	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components/internal/gotool"
)

// recipe describes how to build one set: the release files and images that a lab serves for one project, such as
// etcd. It is plain data, except for the function pack.
type recipe struct {
	name    string
	version string // without a leading v
	// revision is part of the cache key. Increase it when a change to pack or keep changes the result, because
	// those two are not part of the key.
	revision int
	// optional sets are built and listed only when they are asked for by name.
	optional bool
	module   *module        // the source to compile; nil if the set only uses files of other sets
	builds   []gotool.Build // the `go build` calls to run in module
	needs    []string       // sets whose files this one is made from
	commands []string       // required commands besides go
	apt      []string       // the Debian packages that provide the commands
	space    int64          // bytes it takes at its peak, build cache included
	releases []release      // the release files that the set must contain
	images   []string       // the images that it must contain, with registry and tag
	keep     []string       // programs to keep for dependent sets and for tests
	// pack turns the compiled programs into the release files and images. It may be nil.
	pack func(ctx context.Context, w *work) error
}

// module is a Go module whose tool directives name the programs to compile. Its go.mod (Mod) and go.sum (Sum) pin
// their source.
type module struct {
	Mod     []byte            `json:"mod"`
	Sum     []byte            `json:"sum"`
	Sources map[string][]byte `json:"sources,omitempty"` // source files by name, for drover-lab's own programs
}

// release is one file of an upstream release.
type release struct {
	Component string `json:"component"` // such as "kubelet"
	Path      string `json:"path"`      // HOST/PATH of the upstream URL
	// Sums is the HOST/PATH of upstream's checksum file, if there is one.
	Sums string `json:"sums,omitempty"`
	// Pinned is the digest of upstream's file. It is only checked for downloads, because a locally compiled
	// file differs.
	Pinned string `json:"pinned,omitempty"`
}

// inputs holds everything that the result of a recipe depends on. Its hash is the cache key.
type inputs struct {
	Name, Version string
	Revision      int
	Arch          string
	Go            string // version of the toolchain
	GoRevision    int    // changes with the build flags of package gotool
	Module        *module
	Builds        []gotool.Build
	Needs         []string // cache keys of the dependencies
	Releases      []release
	Images        []string
	Download      bool // downloaded instead of compiled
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

// readModule reads NAME.mod and NAME.sum, which serve as go.mod and go.sum. A module without dependencies has no
// NAME.sum.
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

// requires returns the version at which m requires the module path. Recipes take their version from it, so that the
// version is written down only once.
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

// readMain adds the lab's own NAME/main.go to the module.
func (m *module) readMain(files fs.FS, name string) error {
	source, err := fs.ReadFile(files, "components/"+name+"/main.go")
	if err != nil {
		return fmt.Errorf("component module %s: %w", name, err)
	}
	m.Sources = map[string][]byte{"main.go": source}
	return nil
}
