package components

import (
	"context"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components/internal/gotool"
)

// This file lists the build recipes for the software that a lab's cluster is installed from. The output of one
// recipe is called a set. Each function named …Set returns a recipe: what to compile, and how to package it (pack)
// under the file names of the upstream release. See recipe.go for the fields. The parameter files holds the go.mod
// files in examples/lab/components, which pin the versions.

const (
	mib = int64(1) << 20
	gib = int64(1) << 30
)

// stripped has the linker flags that drop symbols and debug information, a third of a program's size.
const stripped = "-s -w"

// nextPatch is the name prefix of the sets that hold the next patch release of another set.
const nextPatch = "next-"

// otherMinor is the name prefix of the sets that hold another minor version of a set: a later one for etcd, an
// earlier one for the others.
const otherMinor = "minor-"

// named fixes the name argument of a recipe function that serves several versions. The name selects the file
// NAME.mod, and with it the version.
func named(name string, set func(fs.FS, string) (recipe, error)) func(fs.FS) (recipe, error) {
	return func(files fs.FS) (recipe, error) { return set(files, name) }
}

// recipes returns all sets. Small ones come first, so that a broken build environment fails early.
func recipes(files fs.FS) ([]recipe, error) {
	makers := []func(fs.FS) (recipe, error){
		pauseSet, named("runc", runcSet), cniSet, named("etcd", etcdSet), named("containerd", containerdSet), corednsSet, calicoSet,
	}
	kubernetes, err := fs.Glob(files, "components/kubernetes*.mod")
	if err != nil {
		return nil, fmt.Errorf("component modules: %w", err)
	}
	for _, file := range kubernetes { // each file pins one version of Kubernetes
		name := strings.TrimSuffix(path.Base(file), ".mod")
		makers = append(makers, named(name, kubernetesSet))
	}
	makers = append(makers, named(nextPatch+"etcd", etcdSet), named(nextPatch+"kubernetes", kubernetesSet), kubeadmSet, named(otherMinor+"runc", runcSet),
		named(otherMinor+"etcd", etcdSet), named(otherMinor+"containerd", containerdSet), named(otherMinor+"kubernetes", kubernetesSet))
	var all []recipe
	for _, make := range makers {
		r, err := make(files)
		if err != nil {
			return nil, err
		}
		r.optional = r.optional || strings.HasPrefix(r.name, nextPatch) || strings.HasPrefix(r.name, otherMinor)
		all = append(all, r)
	}
	images, err := imageSets(all)
	if err != nil {
		return nil, err
	}
	conformance, err := conformanceSet(files) // last, so that the registry serves its agnhost in place of the plain one
	if err != nil {
		return nil, err
	}
	return append(append(all, images...), conformance), nil
}

// moduleSet returns the base recipe for a set that is compiled from the tool directives in NAME.mod. The set's
// version is that of the required module whose path is main.
func moduleSet(files fs.FS, name, main string, builds ...gotool.Build) (recipe, error) {
	m, err := readModule(files, name)
	if err != nil {
		return recipe{}, err
	}
	version, err := m.requires(main)
	if err != nil {
		return recipe{}, err
	}
	return recipe{name: name, version: strings.TrimPrefix(version, "v"), module: m, builds: builds}, nil
}

// pauseSet compiles drover-lab's own pause program, which runs in every pod's sandbox container.
func pauseSet(files fs.FS) (recipe, error) {
	m, err := readModule(files, "pause")
	if err != nil {
		return recipe{}, err
	}
	if err := m.readMain(files, "pause"); err != nil {
		return recipe{}, err
	}
	return recipe{
		name: "pause", version: "3.10", module: m, space: 50 * mib, keep: []string{"pause"},
		builds: []gotool.Build{{Packages: []string{"."}, LDFlags: stripped}},
	}, nil
}

func runcSet(files fs.FS, name string) (recipe, error) {
	r, err := moduleSet(files, name, "github.com/opencontainers/runc", gotool.Build{
		LDFlags: stripped + " -linkmode external -extldflags -static",
		Tags:    "seccomp urfave_cli_no_docs netgo osusergo", CGO: true,
	})
	if err != nil {
		return recipe{}, err
	}
	tag := "v" + r.version
	r.commands = []string{"gcc", "pkg-config"}
	r.apt = []string{"gcc", "libc6-dev", "libseccomp-dev", "pkg-config"}
	r.space = 200 * mib
	r.releases = []release{{
		Component: "runc",
		Path:      github("opencontainers/runc", tag, "runc."+arch()),
		Sums:      github("opencontainers/runc", tag, "runc.sha256sum"),
	}}
	r.pack = func(_ context.Context, w *work) error { return w.program("runc") }
	return r, nil
}

func cniSet(files fs.FS) (recipe, error) {
	const module = "github.com/containernetworking/plugins"
	r, err := moduleSet(files, "cni", module)
	if err != nil {
		return recipe{}, err
	}
	tag := "v" + r.version
	file := github("containernetworking/plugins", tag, "cni-plugins-linux-"+arch()+"-"+tag+".tgz")
	r.builds = []gotool.Build{{LDFlags: stripped + " -X " + module + "/pkg/utils/buildversion.BuildVersion=" + tag}}
	r.space = 300 * mib
	r.keep = cniPluginsOfCalico()
	r.releases = []release{{Component: "cni-plugins", Path: file, Sums: file + ".sha256"}}
	r.pack = func(_ context.Context, w *work) error {
		plugins, err := w.programs()
		if err != nil {
			return err
		}
		return w.archive("cni-plugins", "./", plugins...)
	}
	return r, nil
}

func etcdSet(files fs.FS, name string) (recipe, error) {
	r, err := moduleSet(files, name, "go.etcd.io/etcd/server/v3", gotool.Build{LDFlags: stripped})
	if err != nil {
		return recipe{}, err
	}
	tag := "v" + r.version
	dir := "etcd-" + tag + "-linux-" + arch()
	r.space = 400 * mib
	r.revision, r.keep = 1, []string{"etcd", "etcdctl"} // kept for drover's unit tests
	r.releases = []release{{
		Component: "etcd",
		Path:      github("etcd-io/etcd", tag, dir+".tar.gz"),
		Sums:      github("etcd-io/etcd", tag, "SHA256SUMS"),
	}}
	r.pack = func(_ context.Context, w *work) error {
		// go build names the binary "server", after its module path. The release calls it etcd.
		if err := w.rename("server", "etcd"); err != nil {
			return err
		}
		return w.archive("etcd", dir+"/", "etcd", "etcdctl", "etcdutl")
	}
	return r, nil
}

func containerdSet(files fs.FS, name string) (recipe, error) {
	const module = "github.com/containerd/containerd/v2"
	r, err := moduleSet(files, name, module)
	if err != nil {
		return recipe{}, err
	}
	file := github("containerd/containerd", "v"+r.version, "containerd-"+r.version+"-linux-"+arch()+".tar.gz")
	r.builds = []gotool.Build{{LDFlags: stripped + " -X " + module + "/version.Version=v" + r.version}}
	r.space = 700 * mib
	r.revision, r.keep = 1, []string{"containerd"} // kept for drover's unit tests
	r.releases = []release{{Component: "containerd", Path: file, Sums: file + ".sha256sum"}}
	r.pack = func(_ context.Context, w *work) error {
		return w.archive("containerd", "bin/", "containerd", "containerd-shim-runc-v2", "ctr")
	}
	return r, nil
}

func corednsSet(files fs.FS) (recipe, error) {
	r, err := moduleSet(files, "coredns", "github.com/coredns/coredns",
		gotool.Build{Packages: []string{"main.go"}, LDFlags: stripped, Tags: "grpcnotrace"})
	if err != nil {
		return recipe{}, err
	}
	if err := r.module.readMain(files, "coredns"); err != nil { // it selects the plugins
		return recipe{}, err
	}
	file := github("coredns/coredns", "v"+r.version, "coredns_"+r.version+"_linux_"+arch()+".tgz")
	r.space = 800 * mib
	r.keep = []string{"coredns"}
	r.releases = []release{{Component: "coredns", Path: file, Sums: file + ".sha256"}}
	r.pack = func(_ context.Context, w *work) error {
		if err := w.rename("main", "coredns"); err != nil {
			return err
		}
		return w.archive("coredns", "./", "coredns")
	}
	return r, nil
}
