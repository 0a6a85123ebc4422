package components

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components/internal/gotool"
)

// This file defines how drover-lab compiles Calico's programs, and at which upstream path its mirror serves
// calico.yaml. calicoimages.go puts the programs into container images.

const (
	calicoModule = "github.com/projectcalico/calico"
	// calicoVersion is the release that corresponds to the commit pinned in the Go module. Calico's Go modules
	// have no version tags.
	calicoVersion = "3.30.1"
)

// calicoSet returns the build recipe for Calico. files holds the go.mod and go.sum that pin Calico's source.
func calicoSet(files fs.FS) (recipe, error) {
	m, err := readModule(files, "calico")
	if err != nil {
		return recipe{}, err
	}
	tag := "v" + calicoVersion
	// Set the version with linker flags. Calico's programs read it from several variables.
	flags := stripped
	for _, variable := range []string{
		"main.VERSION",
		calicoModule + "/node/pkg/lifecycle/startup.VERSION",
		calicoModule + "/node/buildinfo.GitVersion",
	} {
		flags += " -X " + variable + "=" + tag
	}
	return recipe{
		name: "calico", version: calicoVersion, module: m, space: 3 * gib,
		builds: []gotool.Build{{LDFlags: flags}},
		releases: []release{
			{
				Component: "calico",
				Path:      "raw.githubusercontent.com/projectcalico/calico/" + tag + "/manifests/calico.yaml",
				// Upstream publishes no checksum for calico.yaml. This is the SHA-256 of the copy in Calico's Go
				// module, which go.sum verifies.
				Pinned: "6fc99a9b18f3b9f878f7981f384c7bb7c869c79a6da11781a2a8d50bef79e2fb",
			},
		},
		// These programs are not release files, but the images need them.
		keep: []string{"calico", "calico-node", "check-status", "install", "kube-controllers", "mountns", "wrapper"},
		pack: packCalico,
	}, nil
}

// packCalico adds calico.yaml to the release files. It also saves the service scripts and BIRD
// templates from Calico's source, which the calico/node image needs.
func packCalico(ctx context.Context, w *work) error {
	source, err := w.moduleDir(ctx, calicoModule)
	if err != nil {
		return err
	}
	for from, to := range map[string]string{
		"node/filesystem": "node",
		"confd/etc":       "confd",
	} {
		if err := os.CopyFS(w.share(to), os.DirFS(filepath.Join(source, from))); err != nil {
			return fmt.Errorf("files of Calico's module: %w", err)
		}
	}
	manifest, err := os.ReadFile(filepath.Join(source, "manifests/calico.yaml"))
	if err != nil {
		return err
	}
	file, err := w.file("calico")
	if err != nil {
		return err
	}
	if err := os.WriteFile(file, manifest, 0o644); err != nil {
		return err
	}
	return w.published("calico")
}
