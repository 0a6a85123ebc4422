package artifact

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
)

// Release is a downloadable file of a cluster component, such as etcd or the kubelet: a binary, an archive or a
// manifest.
type Release struct {
	Component string
	Version   string
	// Path is HOST/PATH of the upstream URL. A mirror has the file at the same path.
	Path string
	// Strip is the number of leading path elements to remove from names in an archive.
	Strip int
}

// OtherVersion returns the release of the same component with another version.
func (r Release) OtherVersion(version string) Release {
	r.Path, r.Version = strings.ReplaceAll(r.Path, r.Version, version), version
	return r
}

// NodeReleases returns the releases that every host needs.
func NodeReleases(c *inventory.Cluster) []Release {
	return append([]Release{
		{"containerd", c.Containerd.Version, fmt.Sprintf("github.com/containerd/containerd/releases/download/v%[1]s/containerd-%[1]s-linux-amd64.tar.gz", c.Containerd.Version), 0},
		{"runc", c.Runc.Version, fmt.Sprintf("github.com/opencontainers/runc/releases/download/v%s/runc.amd64", c.Runc.Version), 0},
		{"cni-plugins", c.CNI.Version, fmt.Sprintf("github.com/containernetworking/plugins/releases/download/v%[1]s/cni-plugins-linux-amd64-v%[1]s.tgz", c.CNI.Version), 0},
	}, kubernetes(c, "kubelet", "kube-proxy")...)
}

// MasterReleases returns the additional releases for masters.
func MasterReleases(c *inventory.Cluster) []Release {
	return append([]Release{
		{"etcd", c.Etcd.Version, fmt.Sprintf("github.com/etcd-io/etcd/releases/download/v%[1]s/etcd-v%[1]s-linux-amd64.tar.gz", c.Etcd.Version), 1},
	}, kubernetes(c, "kube-apiserver", "kube-controller-manager", "kube-scheduler")...)
}

// CalicoManifest returns Calico's release manifest, which drover patches and applies.
func CalicoManifest(c *inventory.Cluster) Release {
	return Release{"calico", c.Calico.Version, fmt.Sprintf("raw.githubusercontent.com/projectcalico/calico/v%s/manifests/calico.yaml", c.Calico.Version), 0}
}

// All returns all releases that a cluster with this inventory needs.
func All(c *inventory.Cluster) []Release {
	return slices.Concat(NodeReleases(c), MasterReleases(c), []Release{CalicoManifest(c)})
}

// kubernetes returns the releases of the named Kubernetes binaries, in the inventory's version.
func kubernetes(c *inventory.Cluster, programs ...string) []Release {
	var rs []Release
	for _, p := range programs {
		rs = append(rs, Release{p, c.Kubernetes, fmt.Sprintf("dl.k8s.io/release/v%s/bin/linux/amd64/%s", c.Kubernetes, p), 0})
	}
	return rs
}

// sums returns the HOST/PATH of the checksum file in which upstream publishes the release's SHA-256 digest, or ""
// if there is none.
func (r Release) sums() string {
	dir := path.Dir(r.Path)
	switch r.Component {
	case "containerd":
		return r.Path + ".sha256sum"
	case "runc":
		return dir + "/runc.sha256sum"
	case "etcd":
		return dir + "/SHA256SUMS"
	case "calico": // a file in its repository
		return ""
	}
	return r.Path + ".sha256" // Kubernetes programs and CNI plugins
}

// URL returns the URL of a release: on the inventory's mirror, or upstream.
func URL(c *inventory.Cluster, r Release) string {
	if c.Artifacts.Mirror != "" {
		return strings.TrimRight(c.Artifacts.Mirror, "/") + "/" + r.Path
	}
	return "https://" + r.Path
}
