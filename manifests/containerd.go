package manifests

import (
	"fmt"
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
	// separated by commas. Without a proxy, containerd uses the host's global one, unless Direct is set.
	Proxy, NoProxy string
	Direct         bool
}

// Files returns the unit and config.toml.
func (c Containerd) Files() ([]File, error) {
	if c.SandboxImage == "" {
		return nil, fmt.Errorf("manifests: containerd: no sandbox image")
	}
	return collect(
		func() (File, error) {
			text, err := render(ContainerdUnit, struct {
				unit
				Proxy, NoProxy string
				Direct         bool
			}{unit{c.Service, args{"config": ContainerdConfigPath}.with(c.ExtraArgs).lines(), 30}, c.Proxy, c.NoProxy, c.Direct})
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
}

// list formats words as a TOML array of strings.
func list(words ...string) string { return "['" + strings.Join(words, "', '") + "']" }
