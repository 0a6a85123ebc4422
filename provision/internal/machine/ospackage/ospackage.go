package ospackage

import (
	"cmp"

	"github.com/droverctl/drover/inventory"
)

// Package is an operating system package. It counts as installed if Command exists.
type Package struct {
	Name    string // the name on Debian
	RPM     string // the name for dnf, if it differs
	Command string // a program that the package provides
	Why     string // why it is needed, for messages
	Service string // a service that the package starts and that drover does not need
	// Optional means that the package is only needed for troubleshooting.
	Optional bool
}

// Of returns the packages that a host of the cluster needs.
func Of(c *inventory.Cluster) []Package {
	need := []Package{
		{Name: "iproute2", RPM: "iproute", Command: "ip", Why: "drover reads addresses and routes with it"},
		{Name: "procps", RPM: "procps-ng", Command: "sysctl", Why: "drover sets the kernel's settings with it"},
	}
	switch c.KubeProxy.Config["mode"] {
	case nil, "nftables":
		need = append(need, Package{Name: "nftables", Command: "nft", Why: "kube-proxy writes its rules with it"})
	case "iptables":
		need = append(need, Package{Name: "iptables", Command: "iptables", Why: "kube-proxy writes its rules with it"})
	}
	if c.API.Endpoint == "" { // without an external endpoint, each host balances over the API servers itself
		need = append(need, Package{Name: "haproxy", Command: "haproxy", Service: "haproxy.service", Why: "it is the host's own way to the API servers"})
	}
	if c.Artifacts.FanOut {
		need = append(need, Package{Name: "curl", Command: "curl", Why: "hosts fetch releases from each other with it"})
	}
	// Since 1.32, kube-proxy no longer needs the conntrack program.
	return append(need, Package{Name: "conntrack", RPM: "conntrack-tools", Command: "conntrack", Why: "nothing else shows the connections that kube-proxy has translated", Optional: true})
}

// Installer returns the package manager to use, given the commands that a host has, and the name under which
// that manager knows the package.
func (p Package) Installer(commands map[string]bool) (program, name string) {
	if !commands["apt-get"] && commands["dnf"] {
		return "dnf", cmp.Or(p.RPM, p.Name)
	}
	return "apt-get", p.Name
}

// Commands returns the command of each package.
func Commands(packages []Package) []string {
	names := make([]string, len(packages))
	for i, p := range packages {
		names[i] = p.Command
	}
	return names
}
