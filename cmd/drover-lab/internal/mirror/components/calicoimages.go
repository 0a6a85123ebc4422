package components

import (
	"context"
	"io/fs"
	"os"
	"path"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/droverctl/drover/cmd/drover-lab/internal/machine/debian"
	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components/internal/oci"
	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components/internal/tree"
)

// This file assembles stand-ins for Calico's three container images from locally compiled programs, for labs that
// cannot download upstream's. w.need(SET, PATH) is a file that another build recipe has produced.

// kubeControllersUser is the user Calico's controllers run as.
const kubeControllersUser = 999

// calicoImages returns the build recipe for the images calico/cni, calico/kube-controllers and calico/node.
func calicoImages(version string) recipe {
	name := func(repo string) string { return "docker.io/calico/" + repo + ":v" + version }
	return recipe{
		name: "calico-images", version: version, revision: 1, space: gib,
		needs:    []string{"calico", "cni"},
		commands: []string{"mmdebstrap"}, apt: []string{"mmdebstrap"},
		images: []string{name("cni"), name("kube-controllers"), name("node")},
		pack: func(ctx context.Context, w *work) error {
			if err := w.image(calicoCNIImage(w), name("cni")); err != nil {
				return err
			}
			if err := w.image(kubeControllersImage(w), name("kube-controllers")); err != nil {
				return err
			}
			node, err := calicoNodeImage(ctx, w)
			if err != nil {
				return err
			}
			return w.image(node, name("node"))
		},
	}
}

// cniPluginsOfCalico returns the plugins of containernetworking/plugins that the calico/cni image includes.
func cniPluginsOfCalico() []string {
	return []string{"bandwidth", "host-local", "loopback", "portmap", "tuning"}
}

// calicoCNIImage describes calico/cni. The image holds an installer and the plugins that it copies to the host:
// Calico's own, as calico and calico-ipam, and the reference plugins that upstream's image has.
func calicoCNIImage(w *work) oci.Spec {
	const bin = "opt/cni/bin/"
	entries := append(scratchFiles(),
		tree.File(bin+"calico", w.need("calico", "bin/calico"), 0o755),
		tree.Entry{Name: bin + "calico-ipam", Hardlink: bin + "calico", Mode: 0o755},
		tree.File(bin+"install", w.need("calico", "bin/install"), 0o755),
	)
	for _, plugin := range cniPluginsOfCalico() {
		entries = append(entries, tree.File(bin+plugin, w.need("cni", "bin", plugin), 0o755))
	}
	return oci.Spec{Entries: entries, Config: v1.Config{
		Cmd: []string{"/opt/cni/bin/install"}, WorkingDir: "/opt/cni/bin", Env: []string{pathEnv("/opt/cni/bin")},
	}}
}

func kubeControllersImage(w *work) oci.Spec {
	owned := func(e tree.Entry) tree.Entry {
		e.UID, e.GID = kubeControllersUser, 0
		return e
	}
	return oci.Spec{
		Entries: append(scratchFiles(),
			tree.File("usr/bin/kube-controllers", w.need("calico", "bin/kube-controllers"), 0o755),
			tree.File("usr/bin/check-status", w.need("calico", "bin/check-status"), 0o755),
			tree.File("usr/bin/wrapper", w.need("calico", "bin/wrapper"), 0o755),
			owned(tree.Dir("status", 0o755)), owned(tree.Text("status/status.json", "", 0o644)),
			owned(tree.Dir("profiles", 0o755)),
		),
		Config: v1.Config{
			Entrypoint: []string{"/usr/bin/wrapper", "/usr/bin/kube-controllers"},
			User:       "999", WorkingDir: "/", Env: []string{pathEnv("")},
		},
	}
}

// calicoNodeImage is a Debian root with Calico's program, services and templates.
func calicoNodeImage(ctx context.Context, w *work) (oci.Spec, error) {
	base, err := w.debianRoot(ctx, debian.Options{
		Packages: []string{
			"bird", "ca-certificates", "conntrack", "ipset", "iproute2", "iptables", "kmod", "nftables", "procps", "runit",
		},
		Hooks: []string{
			// Debian's runit package makes /etc/service a symbolic link. Calico puts its own directory there.
			`rm -rf "$1/etc/service"`,
			`rm -rf "$1"/var/lib/apt/lists/* "$1"/var/cache/* "$1"/var/log/*`,
			// Omit files that upstream's image lacks. This halves the number of files that each host unpacks.
			`rm -rf "$1"/var/lib/dpkg "$1"/usr/share/perl* "$1"/usr/lib/*/perl* "$1"/usr/lib/*/gconv "$1"/usr/share/zoneinfo` +
				` "$1"/usr/share/bash-completion "$1"/usr/share/info "$1"/usr/share/lintian "$1"/usr/lib/apt`,
		},
	})
	if err != nil {
		return oci.Spec{}, err
	}
	entries, err := calicoNodeFiles(w)
	if err != nil {
		return oci.Spec{}, err
	}
	return oci.Spec{Base: base, Entries: entries, Config: v1.Config{
		Cmd: []string{"start_runit"}, WorkingDir: "/",
		Env: []string{
			pathEnv(""), "SVDIR=/etc/service/enabled",
			// Felix, Calico's node agent, is built without cgo here. It would panic when it cleans up after its
			// eBPF data plane.
			"FELIX_DebugSkipCTLBCleanup=true",
		},
	}}, nil
}

// calicoNodeFiles returns the files that calico/node adds to the Debian root.
func calicoNodeFiles(w *work) ([]tree.Entry, error) {
	// Use usr/bin and usr/sbin, because /bin and /sbin are symbolic links in Debian.
	entries := []tree.Entry{
		tree.File("usr/bin/calico-node", w.need("calico", "bin/calico-node"), 0o755),
		tree.File("usr/bin/mountns", w.need("calico", "bin/mountns"), 0o755),
		// The liveness probe runs birdcl, a BIRD client that Debian does not ship. Without a terminal, birdc gives
		// the same output.
		tree.Symlink("usr/bin/birdcl", "/usr/sbin/birdc"),
		tree.Symlink("usr/bin/birdcl6", "/usr/sbin/birdc6"),
		tree.Dir("var/log/calico", 0o755),
	}
	for _, part := range []struct{ to, from string }{
		{"etc", "share/node/etc"}, {"usr/sbin", "share/node/sbin"}, {"etc", "share/confd"},
	} {
		files, err := tree.Under(part.to, w.need("calico", part.from))
		if err != nil {
			return nil, err
		}
		for _, e := range files {
			if path.Base(e.Name) == ".gitkeep" {
				continue
			}
			if e, err = calicoNodeFile(e); err != nil {
				return nil, err
			}
			entries = append(entries, e)
		}
	}
	return entries, nil
}

// calicoNodeFile restores the executable bit of scripts, which Go modules do not preserve, and removes
// template lines that Debian's BIRD does not support.
func calicoNodeFile(e tree.Entry) (tree.Entry, error) {
	if e.File == "" {
		return e, nil
	}
	if path.Base(e.Name) == "run" || e.Name == "etc/rc.local" || strings.HasPrefix(e.Name, "usr/sbin/") {
		e.Mode = e.Mode&fs.ModeType | 0o755
	}
	if !strings.HasSuffix(e.Name, ".template") {
		return e, nil
	}
	template, err := os.ReadFile(e.File)
	if err != nil {
		return e, err
	}
	e.File, e.Content = "", withoutTunnels(template)
	return e, nil
}

// withoutTunnels drops the lines that select an IPIP device, which only Calico's fork of BIRD supports.
// This is safe while no pool uses IPIP, which the lab's kernel does not support either.
func withoutTunnels(template []byte) []byte {
	var kept strings.Builder
	for line := range strings.Lines(string(template)) {
		if !strings.Contains(line, "krt_tunnel") {
			kept.WriteString(line)
		}
	}
	return []byte(kept.String())
}
