package manifests

import (
	"math"
	"time"
)

// The files that drover adds to the settings of the host's own services.
const (
	LogindPath         = "/etc/systemd/logind.conf.d/zz-drover.conf"
	NetworkManagerPath = "/etc/NetworkManager/conf.d/zz-drover.conf"
	NetworkdPath       = "/etc/systemd/networkd.conf.d/zz-drover.conf"
	NetworkdLinksPath  = "/etc/systemd/network/00-drover.network"
)

// ReloadedPath records with which of these files the host's network services were last reloaded.
const ReloadedPath = "/etc/drover/network-reloaded.drover"

// HostServicePaths returns all of these paths.
func HostServicePaths() []string {
	return []string{LogindPath, NetworkManagerPath, NetworkdPath, NetworkdLinksPath, ReloadedPath}
}

// Logind is the longest time by which systemd-logind lets a program delay a shutdown.
type Logind time.Duration

// File returns logind's drop-in. A kubelet that starts has logind read it.
func (l Logind) File() (File, error) {
	text, err := render("logind.conf", int64(math.Ceil(time.Duration(l).Seconds())))
	return File{LogindPath, 0o644, text, Restart}, err
}

// NetworkServices says which services manage a host's links.
type NetworkServices struct{ NetworkManager, Networkd bool }

// Files returns the settings with which they leave Calico's links and routes alone.
func (n NetworkServices) Files() ([]File, error) {
	var all []func() (File, error)
	add := func(name, path string) { all = append(all, func() (File, error) { return fixed(name, path, Reload) }) }
	if n.NetworkManager {
		add("networkmanager.conf", NetworkManagerPath)
	}
	if n.Networkd {
		add("networkd.conf", NetworkdPath)
		add("calico.network", NetworkdLinksPath)
	}
	return collect(all...)
}
