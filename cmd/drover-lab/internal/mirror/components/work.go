package components

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/droverctl/drover/cmd/drover-lab/internal/machine/debian"
	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components/internal/gotool"
	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components/internal/oci"
	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components/internal/tree"
)

// This file has the steps that build recipes use to produce a set. A set is a group of release files and container
// images, such as those of etcd, that is cached as a unit and served by a lab's mirror.

// work is a set being put together, in a directory that will be the set's:
//
//	files/    release files, under their mirror paths
//	images/   OCI layouts
//	bin/      programs that other sets are made from
//	share/    files of the sources that other sets are made from
//	scratch/  removed at the end
type work struct {
	recipe    recipe
	dir       string
	needs     map[string]string // directories of the finished sets, by name
	toolchain gotool.Toolchain
	say       func(string) // reports a line of progress
	record    record       // the set's manifest so far
}

func (w *work) bin(name string) string { return filepath.Join(w.dir, "bin", name) }

func (w *work) share(name string) string { return filepath.Join(w.dir, "share", name) }

func (w *work) scratch(name string) string { return filepath.Join(w.dir, "scratch", name) }

// need returns the path of a file in a set that this one depends on.
func (w *work) need(set string, elem ...string) string {
	return filepath.Join(append([]string{w.needs[set]}, elem...)...)
}

func (w *work) goTool() gotool.Go {
	return gotool.Go{Toolchain: w.toolchain, Scratch: w.scratch("tmp"), Line: w.say}
}

// log is a writer that reports each line as progress.
type log struct{ say func(string) }

func (l log) Write(p []byte) (int, error) {
	for line := range strings.FieldsFuncSeq(string(p), func(r rune) bool { return r == '\n' || r == '\r' }) {
		l.say(line)
	}
	return len(p), nil
}

// compile runs the recipe's builds, leaving the programs in bin.
func (w *work) compile(ctx context.Context) error {
	files := map[string][]byte{"go.mod": w.recipe.module.Mod, "go.sum": w.recipe.module.Sum}
	for name, content := range w.recipe.module.Sources {
		files[name] = content
	}
	for _, dir := range []string{w.scratch("module"), w.scratch("tmp"), w.bin("")} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(w.scratch("module"), name), content, 0o644); err != nil {
			return err
		}
	}
	for _, b := range w.recipe.builds {
		if _, err := w.goTool().Build(ctx, w.scratch("module"), w.bin(""), b); err != nil {
			return err
		}
	}
	return nil
}

// moduleDir returns the source directory of a Go module that the recipe's go.mod requires. Call it after compile.
func (w *work) moduleDir(ctx context.Context, path string) (string, error) {
	return w.goTool().ModuleDir(ctx, w.scratch("module"), path)
}

// release looks up a release file by its component name.
func (w *work) release(component string) (release, error) {
	for _, r := range w.recipe.releases {
		if r.Component == component {
			return r, nil
		}
	}
	return release{}, fmt.Errorf("set %s has no component %s", w.recipe.name, component)
}

// file returns the path of a component's release file, and creates its directory.
func (w *work) file(component string) (string, error) {
	r, err := w.release(component)
	if err != nil {
		return "", err
	}
	name := filepath.Join(w.dir, "files", filepath.FromSlash(r.Path))
	return name, os.MkdirAll(filepath.Dir(name), 0o755)
}

// programs are the names of all compiled programs.
func (w *work) programs() ([]string, error) {
	entries, err := os.ReadDir(w.bin(""))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, nil
}

// rename gives a compiled program another name.
func (w *work) rename(from, to string) error { return os.Rename(w.bin(from), w.bin(to)) }

// program publishes a compiled binary as a release file.
func (w *work) program(component string) error {
	name, err := w.file(component)
	if err != nil {
		return err
	}
	if err := os.Rename(w.bin(component), name); err != nil {
		return err
	}
	return w.published(component)
}

// archive publishes compiled binaries as a release tarball, under the directory dir.
func (w *work) archive(component, dir string, programs ...string) error {
	name, err := w.file(component)
	if err != nil {
		return err
	}
	var entries []tree.Entry
	if d := strings.TrimRight(dir, "/"); d != "." {
		entries = append(entries, tree.Dir(d, 0o755))
	}
	for _, p := range programs {
		entries = append(entries, tree.File(dir+p, w.bin(p), 0o755))
	}
	if err := tree.WriteFile(name, entries); err != nil {
		return err
	}
	return w.published(component)
}

// published adds a finished release file to the set's manifest.
func (w *work) published(component string) error {
	r, err := w.release(component)
	if err != nil {
		return err
	}
	name, err := w.file(component)
	if err != nil {
		return err
	}
	digest, size, err := digestOf(name)
	if err != nil {
		return err
	}
	rel, err := filepath.Rel(w.dir, name)
	if err != nil {
		return err
	}
	w.record.Artifacts = append(w.record.Artifacts, Artifact{
		Component: component, Version: w.recipe.version, Path: r.Path, Sums: r.Sums,
		File: rel, SHA256: digest, Size: size,
	})
	return nil
}

// debianRoot makes a root file system of Debian 12 with the packages and hooks of o, and returns its tar archive.
func (w *work) debianRoot(ctx context.Context, o debian.Options) (string, error) {
	w.say("a Debian root for images")
	root, base := w.scratch("root.tar"), w.scratch("base.tar")
	o.Suite, o.Log = debian.Bookworm, log{w.say}
	if err := debian.Bootstrap(ctx, root, o); err != nil {
		return "", err
	}
	// Containers get a /dev of their own, and unpacking device nodes takes a privilege that a lab's hosts need not have.
	if err := tree.Filter(base, root, func(name string) bool { return strings.HasPrefix(name, "dev/") }); err != nil {
		return "", err
	}
	return base, os.Remove(root)
}

// image assembles and records an image, under each of its names.
func (w *work) image(s oci.Spec, names ...string) error {
	w.say("image " + names[0])
	dir := w.scratch("image")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	img, err := oci.Assemble(dir, s)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := w.saveImage(name, img); err != nil {
			return err
		}
	}
	return os.RemoveAll(dir)
}

func (w *work) saveImage(name string, img v1.Image) error {
	dir := filepath.Join("images", strings.NewReplacer("/", "_", ":", "_").Replace(name))
	digest, err := oci.Save(filepath.Join(w.dir, dir), name, img)
	if err != nil {
		return err
	}
	w.record.Images = append(w.record.Images, Image{Name: name, Dir: dir, Digest: digest})
	return nil
}

// finish removes temporary files and the programs that the recipe does not keep. It checks that all release files
// and images that the recipe declares were produced.
func (w *work) finish() error {
	if err := os.RemoveAll(w.scratch("")); err != nil {
		return err
	}
	programs, err := w.programs()
	if err != nil {
		return err
	}
	var problems []error
	for _, p := range programs {
		if !slices.Contains(w.recipe.keep, p) {
			problems = append(problems, os.Remove(w.bin(p)))
		}
	}
	for _, r := range w.recipe.releases {
		if !slices.ContainsFunc(w.record.Artifacts, func(a Artifact) bool { return a.Path == r.Path }) {
			problems = append(problems, fmt.Errorf("set %s was made without %s", w.recipe.name, r.Path))
		}
	}
	for _, name := range w.recipe.images {
		if !slices.ContainsFunc(w.record.Images, func(i Image) bool { return i.Name == name }) {
			problems = append(problems, fmt.Errorf("set %s was made without image %s", w.recipe.name, name))
		}
	}
	return errors.Join(problems...)
}

// digestOf reads a file once for its SHA-256 and its size.
func digestOf(name string) (digest string, size int64, err error) {
	f, err := os.Open(name)
	if err != nil {
		return "", 0, err
	}
	defer f.Close()
	sum := sha256.New()
	if size, err = io.Copy(sum, f); err != nil {
		return "", 0, err
	}
	return hex.EncodeToString(sum.Sum(nil)), size, nil
}
