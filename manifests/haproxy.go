package manifests

import (
	"fmt"
	"net/netip"
	"strings"
)

// LoadBalancer describes the local load balancer through which a host reaches the API servers. It runs on every
// host unless the inventory names an API endpoint. It uses the HAProxy binary of the OS package, but has its own
// systemd unit, configuration and port.
type LoadBalancer struct {
	// Masters are all API servers, in the order of the inventory.
	Masters []Backend
	// RestrictOOMScore is that of Service.
	RestrictOOMScore bool
}

// Backend is an API server.
type Backend struct {
	Name    string
	Address netip.Addr
}

// Files returns the unit and its configuration. A changed configuration only needs a reload.
func (l LoadBalancer) Files() ([]File, error) {
	if len(l.Masters) == 0 {
		return nil, fmt.Errorf("manifests: load balancer: no masters")
	}
	return collect(
		func() (File, error) {
			text, err := render(HAProxyUnit, l)
			return File{UnitDir + "/" + HAProxyUnit, 0o644, text, Restart}, err
		},
		func() (File, error) {
			text, err := render("haproxy.cfg", struct {
				LoadBalancer
				Port int
				CA   string
			}{l, LoadBalancerPort, cert("ca")})
			return File{HAProxyConfigPath, 0o644, text, Reload}, err
		},
	)
}

// HostPort returns the address and port of the API server.
func (b Backend) HostPort() string { return netip.AddrPortFrom(b.Address, APIServerPort).String() }

// Backends parses the API servers from a configuration that [LoadBalancer] has rendered. This identifies the
// masters when the Kubernetes API is unreachable.
func Backends(config string) []Backend {
	var out []Backend
	for line := range strings.Lines(config) {
		words := strings.Fields(line)
		if len(words) != 3 || words[0] != "server" {
			continue
		}
		if at, err := netip.ParseAddrPort(words[2]); err == nil {
			out = append(out, Backend{words[1], at.Addr()})
		}
	}
	return out
}
