package ospackage

import (
	"cmp"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
)

// Package is an operating system package. It counts as installed if Command exists.
type Package struct {
	Name    string // the name on Debian
	RPM     string // the name for dnf, if it differs
	Command string // a program that the package provides
	Or      string // a program that serves as well
	Why     string // why it is needed, for messages
	Service string // a service that the package starts and that drover does not need
	Need    Need
}

// Need says who cannot do without a package.
type Need int

// The needs.
const (
	Always   Need = iota
	ToJoin        // a host that has joined without it goes on serving, so its lack holds up no repair
	Optional      // the cluster runs without it
)

// IPTables is the package without which drover cannot delete Calico's rules.
const IPTables = "iptables"

// Of returns the packages that a host of the cluster needs, besides those of Base.
func Of(c *inventory.Cluster) []Package {
	mode, a := c.KubeProxy.Config["mode"], c.Artifacts
	nftables, downloads := mode == nil || mode == "nftables", !a.Sent()
	need := []Package{
		{Name: "iproute2", RPM: "iproute", Command: "ip", Why: "drover reads addresses and routes with it"},
		{Name: "procps", RPM: "procps-ng", Command: "sysctl", Why: "drover sets the kernel's settings with it"},
		{Name: "tar", Command: "tar", Why: "releases are unpacked with it"},
		{Name: "gzip", Command: "gzip", Why: "releases are unpacked with it"},
		{Name: "kmod", Command: "modprobe", Need: ToJoin, Why: "the kernel loads its modules with it"},
		{Name: "dbus", Command: "dbus-daemon", Or: "dbus-broker", Need: ToJoin, Why: "the kubelet learns of a shutdown through it"},
		{Name: "ipset", Command: "ipset", Need: ToJoin, Why: "drover removes Calico's address sets with it"},
	}
	iptables := Package{Name: IPTables, RPM: "iptables-nft", Command: "iptables", Why: "kube-proxy writes its rules with it"}
	if nftables {
		need = append(need, Package{Name: "nftables", Command: "nft", Why: iptables.Why})
		iptables.Need, iptables.Why = ToJoin, "drover removes Calico's rules with it"
	}
	need = append(need, iptables)
	if c.API.Endpoint == "" { // without an external endpoint, each host balances over the API servers itself
		need = append(need, Package{Name: "haproxy", Command: "haproxy", Service: "haproxy.service", Why: "it is the host's own way to the API servers"})
	}
	if downloads || a.FanOut {
		need = append(need, Package{Name: "curl", Command: "curl", Why: "hosts download releases with it"})
	}
	secure := func(r inventory.Registry) bool { return !r.Plain() && !strings.HasPrefix(r.Mirror, "http://") }
	if !a.RegistryHTTP && a.Bundle == "" || slices.ContainsFunc(c.AllRegistries(), secure) || downloads && !strings.HasPrefix(a.Mirror, "http://") {
		need = append(need, Package{Name: "ca-certificates", Command: "update-ca-certificates", Or: "update-ca-trust", Need: ToJoin, Why: "downloads over HTTPS are verified with it"})
	}
	need = append(need, Package{Name: "openssl", Command: "openssl", Need: Optional, Why: "a master signs drover's certificate with it, so that the CA's key stays there"})
	// Since 1.32, kube-proxy no longer needs the conntrack program.
	return append(need, Package{Name: "conntrack", RPM: "conntrack-tools", Command: "conntrack", Why: "nothing else shows the connections that kube-proxy has translated", Need: Optional})
}

// Base returns the programs of the base system that drover's scripts and the kubelet call. Their packages are on
// every installation, so a host that lacks one was stripped or is damaged, and drover does not mend it.
func Base() []string {
	return strings.Fields(`base64 cat chmod chown cp cut date dd df du env head id install ln ls mkdir mktemp mv nproc od paste readlink rm rmdir
		sha256sum sleep sort stat sync tail timeout touch tr uname wc
		find grep sed sh findmnt flock mount umount nsenter getconf getent journalctl systemd-run systemd-socket-activate`)
}

// Installed reports whether a host with these commands has the package.
func (p Package) Installed(commands map[string]bool) bool {
	return commands[p.Command] || commands[p.Or]
}

// Installer returns the package manager to use, given the commands that a host has, and the name under which
// that manager knows the package.
func (p Package) Installer(commands map[string]bool) (program, name string) {
	if !commands["apt-get"] && commands["dnf"] {
		return "dnf", cmp.Or(p.RPM, p.Name)
	}
	return "apt-get", p.Name
}

// Commands returns the commands by which the packages are known.
func Commands(packages []Package) (names []string) {
	for _, p := range packages {
		if names = append(names, p.Command); p.Or != "" {
			names = append(names, p.Or)
		}
	}
	return names
}
