package components

import (
	"context"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components/internal/gotool"
)

// This file defines the build recipe for Kubernetes: how drover-lab compiles its binaries, and under which upstream
// paths a lab's mirror serves them.

// kubernetesSet returns the recipe for the programs of a cluster in one version of Kubernetes. That version is
// pinned by the go.mod file NAME.mod in files, where NAME is the parameter name, such as "kubernetes" or
// "next-kubernetes".
func kubernetesSet(files fs.FS, name string) (recipe, error) {
	r, err := kubernetesPrograms(files, name,
		"kube-apiserver", "kube-controller-manager", "kube-proxy", "kube-scheduler", "kubectl", "kubelet")
	if err != nil {
		return recipe{}, err
	}
	r.builds[0].Packages = append(r.builds[0].Packages, "k8s.io/kubernetes/test/images/agnhost")
	r.keep = []string{"agnhost"} // not a release file, but needed for the agnhost test image
	return r, nil
}

// kubeadmSet returns the recipe for kubeadm. Only the benchmark that compares drover with it asks for it.
func kubeadmSet(files fs.FS) (recipe, error) {
	r, err := kubernetesPrograms(files, "kubernetes", "kubeadm")
	r.name, r.optional = "kubeadm", true
	return r, err
}

// kubernetesPrograms returns the recipe for some commands of the Kubernetes that NAME.mod pins.
func kubernetesPrograms(files fs.FS, name string, programs ...string) (recipe, error) {
	r, err := moduleSet(files, name, "k8s.io/kubernetes")
	if err != nil {
		return recipe{}, err
	}
	numbers := strings.Split(r.version, ".")
	if len(numbers) != 3 {
		return recipe{}, fmt.Errorf("component module %s: %q is no version of Kubernetes", name, r.version)
	}
	// Set the version with linker flags. A binary built from the Go module would otherwise have none, and
	// clients and servers compare their versions.
	flags := []string{stripped}
	for _, pkg := range []string{"k8s.io/component-base/version", "k8s.io/client-go/pkg/version"} {
		for _, v := range []string{
			"gitVersion=v" + r.version, "gitMajor=" + numbers[0], "gitMinor=" + numbers[1],
			"gitTreeState=clean", "buildDate=2020-01-01T00:00:00Z",
		} {
			flags = append(flags, "-X "+pkg+"."+v)
		}
	}
	r.builds = []gotool.Build{{LDFlags: strings.Join(flags, " ")}}
	r.space = 5 * gib // peak disk usage of the build
	for _, p := range programs {
		r.builds[0].Packages = append(r.builds[0].Packages, "k8s.io/kubernetes/cmd/"+p)
		file := path.Join("dl.k8s.io/release/v"+r.version, "bin/linux", arch(), p)
		r.releases = append(r.releases, release{Component: p, Path: file, Sums: file + ".sha256"})
	}
	// After the compilation, each binary becomes a release file as it is, without an archive.
	r.pack = func(_ context.Context, w *work) error {
		for _, p := range programs {
			if err := w.program(p); err != nil {
				return err
			}
		}
		return nil
	}
	return r, nil
}
