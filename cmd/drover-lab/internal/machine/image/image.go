package image

import (
	"cmp"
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
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/internal/lockfile"
	"github.com/droverctl/drover/cmd/drover-lab/internal/machine/debian"
	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
	"github.com/droverctl/drover/examples/lab"
)

// This file builds and caches the Debian root file systems (images) that a lab's machines boot from. They are not
// container images. Their package lists and setup scripts are embedded from examples/lab/machine.

// Kind is which image a machine is made from.
type Kind string

// The kinds of images.
const (
	Host   Kind = "host"   // the usual kube-master or kube-node
	Host13 Kind = "host13" // like Host, but with Debian 13
	Bare   Kind = "bare"   // a minimal installation
	Ubuntu Kind = "ubuntu" // Debian with the network services of Ubuntu
	RHEL   Kind = "rhel"   // Debian with those of RHEL
	VM     Kind = "vm"     // with a kernel, for QEMU
	Router Kind = "router" // the routers that stand in for BIG-IPs, and their test clients
	Puppet Kind = "puppet" // the Puppet server
)

// parts returns the names of the lists (NAME.packages) and scripts (NAME.sh) that make an image, in the order in which
// the scripts run. A part need not have both.
func (k Kind) parts() []string {
	return map[Kind][]string{
		Host:   {"common", "container", "bare", "host", "apt"},
		Host13: {"common", "container", "bare", "host", "apt", "host13"},
		Bare:   {"common", "container", "bare", "apt"},
		Ubuntu: {"common", "container", "bare", "apt", "ubuntu"},
		RHEL:   {"common", "container", "bare", "apt", "rhel"},
		VM:     {"common", "bare", "vm", "apt"},
		Router: {"common", "container", "router"},
		Puppet: {"common", "container", "puppet"},
	}[k]
}

// Of returns the kind of image that a machine boots from.
func Of(m topology.Machine) Kind {
	switch m.Role {
	case topology.Router, topology.Client:
		return Router
	case topology.Puppet:
		return Puppet
	}
	return cmp.Or(Kind(m.Kind), Host)
}

// Repository returns the image whose apt repository fits this one.
func (k Kind) Repository() Kind {
	if slices.Contains(k.parts(), "apt") {
		return k
	}
	return Host
}

// Image is a root file system in the cache.
type Image struct {
	Rootfs string // directory that machines use as their read-only overlayfs layer
	Apt    string // directory of the matching apt repository; "" if the image has none
}

// buildLimit is the timeout for building one image. It allows for a slow Debian mirror or a busy machine.
const buildLimit = 30 * time.Minute

// Ensure returns the image of that kind. If the image is not cached, Ensure calls the function building and then
// builds it, with the build's output going to log.
func Ensure(ctx context.Context, cache string, kind Kind, log io.Writer, building func()) (Image, error) {
	recipe, err := readRecipe(kind)
	if err != nil {
		return Image{}, fmt.Errorf("image %s: %w", kind, err)
	}
	dir := recipe.dir(cache)
	if img, ok := open(dir); ok {
		return img, nil
	}
	lock, err := lockfile.Acquire(ctx, dir+".lock", "building the "+string(kind)+" image", buildLimit)
	if err != nil {
		return Image{}, fmt.Errorf("image %s: %w", kind, err)
	}
	defer lock.Remove()
	if img, ok := open(dir); ok { // built while we waited
		return img, nil
	}
	building()
	ctx, cancel := context.WithTimeoutCause(ctx, buildLimit,
		fmt.Errorf("not finished within %s: check the Debian mirror and the load of this machine, then try again", buildLimit))
	defer cancel()
	if err := recipe.build(ctx, dir, log); err != nil {
		return Image{}, fmt.Errorf("image %s: %w", kind, err)
	}
	img, ok := open(dir)
	if !ok {
		return Image{}, fmt.Errorf("image %s: built, but %s holds none", kind, dir)
	}
	return img, nil
}

// Cached reports whether the cache holds the image of that kind.
func Cached(cache string, kind Kind) (bool, error) {
	recipe, err := readRecipe(kind)
	if err != nil {
		return false, fmt.Errorf("image %s: %w", kind, err)
	}
	_, ok := open(recipe.dir(cache))
	return ok, nil
}

// open returns the image in dir, if there is one. It is complete, because a build renames its directory to dir
// as the last step.
func open(dir string) (Image, bool) {
	img := Image{Rootfs: filepath.Join(dir, "rootfs"), Apt: filepath.Join(dir, "apt")}
	if _, err := os.Stat(img.Rootfs); err != nil {
		return Image{}, false
	}
	if _, err := os.Stat(img.Apt); err != nil {
		img.Apt = ""
	}
	return img, true
}

// recipe is all that an image's content depends on.
type recipe struct {
	kind     Kind
	packages []string          // Debian packages to install
	files    map[string][]byte // scripts and lists, by name
	order    []string          // the keys of files, in a fixed order for hashing
}

// readRecipe reads the package lists and setup scripts of an image. apt.packages is special: it lists the packages
// that the lab's apt repository offers, not packages to install.
func readRecipe(kind Kind) (recipe, error) {
	r := recipe{kind: kind, files: map[string][]byte{}}
	for _, part := range kind.parts() {
		for _, name := range []string{part + ".packages", part + ".sh"} {
			if content, err := fs.ReadFile(lab.Machine, "machine/"+name); err == nil {
				r.files[name], r.order = content, append(r.order, name)
			}
		}
	}
	if len(r.order) == 0 {
		return r, errors.New("there is no such kind")
	}
	for _, name := range r.order {
		if !strings.HasSuffix(name, ".packages") || name == "apt.packages" {
			continue
		}
		for line := range strings.Lines(string(r.files[name])) {
			if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
				r.packages = append(r.packages, line)
			}
		}
	}
	return r, nil
}

func (r recipe) suite() debian.Suite {
	if slices.Contains([]Kind{Host13, Bare, Ubuntu, VM}, r.kind) {
		return debian.Trixie
	}
	return debian.Bookworm
}

func (r recipe) dir(cache string) string {
	return filepath.Join(cache, "images", string(r.kind)+"-"+r.key())
}

// key returns a hash of the recipe, so that a changed recipe gets a new cache directory.
func (r recipe) key() string {
	h := sha256.New()
	fmt.Fprintf(h, "suite %s\n", r.suite())
	for _, name := range r.order {
		fmt.Fprintf(h, "%s %d\n%s", name, len(r.files[name]), r.files[name])
	}
	return hex.EncodeToString(h.Sum(nil))[:12]
}

// build builds the image in a temporary directory and renames it at the end.
func (r recipe) build(ctx context.Context, dir string, log io.Writer) error {
	tmp := dir + ".partial" // a fixed name, so that leftovers of a killed build are replaced
	if err := os.RemoveAll(tmp); err != nil {
		return err
	}
	scripts := filepath.Join(tmp, "recipe")
	if err := os.MkdirAll(scripts, 0o755); err != nil {
		return err
	}
	options := debian.Options{Suite: r.suite(), Packages: r.packages, Log: log}
	for _, name := range r.order {
		if err := os.WriteFile(filepath.Join(scripts, name), r.files[name], 0o755); err != nil {
			return err
		}
		if strings.HasSuffix(name, ".sh") {
			options.Hooks = append(options.Hooks, fmt.Sprintf(`sh %s/%s "$1"`, scripts, name))
		}
	}
	rootfs := filepath.Join(tmp, "rootfs")
	if err := debian.Bootstrap(ctx, rootfs, options); err != nil {
		return err
	}
	if err := takeRepository(rootfs, filepath.Join(tmp, "apt")); err != nil {
		return err
	}
	return os.Rename(tmp, dir)
}

// takeRepository moves the packages that the setup scripts downloaded from rootfs to repo, and writes an apt
// index for them. It does nothing if rootfs has no such packages.
func takeRepository(rootfs, repo string) error {
	if err := os.Rename(filepath.Join(rootfs, "lab-apt"), repo); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	stanzas, err := os.ReadFile(filepath.Join(repo, "stanzas"))
	if err != nil {
		return err
	}
	index, err := packagesIndex(string(stanzas), func(glob string) (string, error) {
		found, err := filepath.Glob(filepath.Join(repo, glob))
		if err != nil || len(found) != 1 {
			return "", fmt.Errorf("apt repository: %d files %s (%v)", len(found), glob, err)
		}
		return filepath.Base(found[0]), nil
	})
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(repo, "Packages"), []byte(index), 0o644); err != nil {
		return err
	}
	return os.Remove(filepath.Join(repo, "stanzas"))
}

// packagesIndex converts apt's package descriptions (stanzas) to the index of a flat repository. It rewrites each
// Filename field to name the file in the index's directory. find returns the name of the file that matches a glob
// there.
func packagesIndex(stanzas string, find func(glob string) (string, error)) (string, error) {
	var b strings.Builder
	for stanza := range strings.SplitSeq(strings.TrimSpace(stanzas), "\n\n") {
		var name string
		for line := range strings.Lines(stanza) {
			if v, ok := strings.CutPrefix(line, "Package: "); ok {
				name = strings.TrimSpace(v)
			}
		}
		file, err := find(name + "_*.deb")
		if err != nil {
			return "", err
		}
		for line := range strings.Lines(stanza) {
			if strings.HasPrefix(line, "Filename: ") {
				line = "Filename: ./" + file + "\n"
			}
			b.WriteString(strings.TrimRight(line, "\n") + "\n")
		}
		b.WriteString("\n")
	}
	return b.String(), nil
}
