package components

import (
	"context"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/droverctl/drover/cmd/drover-lab/internal/machine/debian"
	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components/internal/gotool"
	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components/internal/oci"
	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components/internal/tree"
)

// conformanceSet returns the recipe for Kubernetes' conformance tests: e2e.test, ginkgo to run it in several
// processes, and stand-ins for the images that the tests pull. Each stand-in is one Debian root with a few more files.
func conformanceSet(files fs.FS) (recipe, error) {
	r, err := kubernetesPrograms(files, "conformance")
	if err != nil {
		return recipe{}, err
	}
	r.builds = append(r.builds, gotool.Build{Packages: []string{"k8s.io/kubernetes/test/e2e"}, LDFlags: r.builds[0].LDFlags, Test: true})
	r.optional, r.needs, r.keep = true, []string{"etcd", "kubernetes"}, []string{"e2e.test", "ginkgo"}
	r.revision = 1
	r.commands, r.apt = []string{"mmdebstrap"}, []string{"mmdebstrap"}
	r.images = slices.Sorted(maps.Keys(standIns(&work{}, "")))
	r.pack = func(ctx context.Context, w *work) error {
		source, err := w.moduleDir(ctx, "k8s.io/kubernetes")
		if err != nil {
			return err
		}
		base, err := w.debianRoot(ctx, debian.Options{
			Packages: []string{"busybox", "curl", "dnsutils", "iperf", "iproute2", "netcat-openbsd", "nginx-light", "procps", "socat", "wget"},
			Hooks: []string{
				`chroot "$1" groupadd -g 50000 group-defined-in-image`,
				`chroot "$1" useradd -u 1000 -U -G group-defined-in-image user-defined-in-image`,
				`mkdir "$1/applets" && chroot "$1" busybox --install -s /applets && rm "$1/applets/sh"`,
			},
		})
		if err != nil {
			return err
		}
		for name, s := range standIns(w, filepath.Join(source, "test/images")) {
			s.Base, s.Config.Labels = base, map[string]string{"name": name} // so that two tags are two images
			if s.Config.Env == nil {
				s.Config.Env = []string{pathEnv("")}
			}
			if err := w.image(s, name); err != nil {
				return err
			}
		}
		return nil
	}
	return r, nil
}

// busyboxShell stands for upstream's BusyBox shell. Tests compare its messages, and expect it to pass on variables
// such as data-1. Debian's build drops those.
const busyboxShell = `#!/bin/bash
if env | grep -q '^[A-Za-z0-9_]*[^A-Za-z0-9_=][^=]*='; then exec bash "$@"; fi
exec -a /bin/sh busybox "$@"
`

// standIns describes the images of the conformance tests, by name. source is test/images of Kubernetes.
func standIns(w *work, source string) map[string]oci.Spec {
	from := func(name string) tree.Entry {
		return tree.File(filepath.Base(name), filepath.Join(source, name), 0o644)
	}
	agnhost := func(command string, more ...tree.Entry) oci.Spec {
		return oci.Spec{
			Entries: append(more, tree.File("agnhost", w.need("kubernetes", "bin/agnhost"), 0o755), tree.Symlink("agnhost-2", "agnhost"),
				tree.Dir("uploads", 0o777), from("agnhost/porter/localhost.crt"), from("agnhost/porter/localhost.key")),
			Config: v1.Config{Entrypoint: []string{"/agnhost"}, Cmd: []string{command}},
		}
	}
	runs := func(command string, entries ...tree.Entry) oci.Spec {
		return oci.Spec{Entries: entries, Config: v1.Config{Cmd: strings.Split(command, ",")}}
	}
	const tests = "registry.k8s.io/e2e-test-images/"
	nginx := runs("nginx,-g,daemon off;")
	return map[string]oci.Spec{
		tests + "agnhost:" + agnhostTag: agnhost("pause"),
		tests + "agnhost:2.55":          agnhost("pause"),
		tests + "nautilus:1.8":          agnhost("test-webserver", from("nautilus/html/data.json")),
		// The test of image volumes compares a line of os-release.
		tests + "kitten:1.8": agnhost("test-webserver", from("kitten/html/data.json"),
			tree.Text("usr/lib/os-release", "NAME=\"Alpine Linux\"\nID=alpine\n", 0o644)),
		tests + "nginx:1.27.0-2":          nginx,
		tests + "nginx:1.28.0-2":          nginx,
		tests + "perl:5.26":               runs("bash"),
		tests + "glibc-dns-testing:2.1.1": runs("bash"),
		tests + "nonroot:1.5":             {Config: v1.Config{User: "1234", Cmd: []string{"bash"}}},
		tests + "nonewprivs:1.4":          runs("nnp", tree.File("usr/local/bin/nnp", w.bin("nonewprivs"), 0o755|fs.ModeSetuid)),
		tests + "busybox:1.37.0-2": {
			Entries: []tree.Entry{tree.Text("usr/bin/sh", busyboxShell, 0o755), tree.Symlink("usr/bin/sysctl", "busybox")},
			Config:  v1.Config{Cmd: []string{"sh"}, Env: []string{pathEnv("/applets")}},
		},
		tests + "sample-apiserver:1.29.2": {
			Entries: []tree.Entry{tree.File("sample-apiserver", w.bin("sample-apiserver"), 0o755)},
			Config:  v1.Config{Entrypoint: []string{"/sample-apiserver"}},
		},
		"registry.k8s.io/etcd:3.7.0-0": runs("etcd", tree.File("usr/local/bin/etcd", w.need("etcd", "bin/etcd"), 0o755)),
	}
}
