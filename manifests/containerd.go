package manifests

import (
	"fmt"
	"regexp"
	"strings"
)

// Containerd holds the settings from which the systemd unit and configuration of a host's containerd are rendered.
type Containerd struct {
	Service
	// SandboxImage is the pause image, such as registry.k8s.io/pause:3.10.2. If it is pinned by digest, it
	// must have no tag: containerd stores the image as NAME@DIGEST, and the kubelet would garbage-collect it
	// if the configured name differed. SandboxTag then holds NAME:TAG.
	SandboxImage, SandboxTag string
	CgroupDriver             CgroupDriver
	// Proxy is the URL of a proxy for pulling images, except from the hosts in NoProxy, which are
	// separated by commas. Without a proxy, containerd uses the host's global one, unless images
	// come from mirrors.
	Proxy, NoProxy string
	// Mirrors lists the registries whose images are pulled from a mirror instead.
	Mirrors []RegistryMirror
}

// RegistryMirror is a mirror of a registry.
type RegistryMirror struct {
	Registry string // as in image names: docker.io
	// Mirror is host:port. The mirror receives the repository's own path, and the name of the
	// registry in ?ns=.
	Mirror string
	// PlainHTTP uses HTTP instead of HTTPS. Images with a digest are still verified, tags are not.
	PlainHTTP bool
	// Fallback pulls from the registry itself if the mirror lacks an image. If hosts cannot reach the
	// registry, such a pull is slow to fail.
	Fallback bool
}

// Files returns the unit, config.toml and a hosts.toml for each mirror. containerd reads the latter
// with every pull.
func (c Containerd) Files() ([]File, error) {
	if c.SandboxImage == "" {
		return nil, fmt.Errorf("manifests: containerd: no sandbox image")
	}
	files, err := collect(
		func() (File, error) {
			text, err := render(ContainerdUnit, struct {
				unit
				Proxy, NoProxy string
				Mirrors        []RegistryMirror
			}{unit{c.Service, args{"config": ContainerdConfigPath}.with(c.ExtraArgs).lines(), 30}, c.Proxy, c.NoProxy, c.Mirrors})
			return File{UnitDir + "/" + ContainerdUnit, 0o644, text, Restart}, err
		},
		func() (File, error) {
			text, err := render("containerd.toml", struct {
				Containerd
				SystemdCgroup                               bool
				Certs, CNIBins, CNIConf, Socket, RuncBinary string
			}{
				c, c.CgroupDriver != CgroupFS,
				ContainerdCertsDir, list(CNIPluginsDir, CNIBinDir), CNIConfDir, ContainerdSocket, "/opt/drover/runc/current/runc",
			})
			return File{ContainerdConfigPath, 0o644, text, Restart}, err
		},
	)
	if err != nil {
		return nil, err
	}
	for _, m := range c.Mirrors {
		f, err := m.file()
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, nil
}

// host matches valid names of registries. They are used as directory names and in TOML strings.
var host = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9.-]*(:[0-9]+)?$|^\[[0-9a-fA-F:]+\](:[0-9]+)?$`)

// file renders the hosts.toml that redirects pulls from the registry to the mirror.
func (m RegistryMirror) file() (File, error) {
	if !host.MatchString(m.Registry) || !host.MatchString(m.Mirror) {
		return File{}, fmt.Errorf("manifests: mirror %q of registry %q: both must be host or host:port", m.Mirror, m.Registry)
	}
	scheme := "https"
	if m.PlainHTTP {
		scheme = "http"
	}
	mirror := scheme + "://" + m.Mirror
	server := mirror
	if m.Fallback {
		server = "https://" + m.Registry
		if m.Registry == "docker.io" {
			server = "https://registry-1.docker.io"
		}
	}
	text, err := render("hosts.toml", struct{ Server, Mirror string }{server, mirror})
	return File{MirrorPath(m.Registry), 0o644, text, Nothing}, err
}

// MirrorPath returns the file in which containerd looks for the mirror of a registry.
func MirrorPath(registry string) string { return ContainerdCertsDir + "/" + registry + "/hosts.toml" }

// list formats words as a TOML array of strings.
func list(words ...string) string { return "['" + strings.Join(words, "', '") + "']" }
