package desired

import (
	"cmp"

	"github.com/droverctl/drover/provision/internal/core/resource"
)

// Hosts returns the resources that the inventory asks for on the reachable hosts, such as files and systemd units,
// without API objects. It needs neither the lock file (the pinned digests of downloads) nor Calico's manifest, so
// that `drover reset` works without them.
func Hosts(in Inputs) ([]resource.Resource, error) {
	b := newBuilder(in)
	for _, h := range b.hosts(in.Cluster.Hosts()) {
		if err := b.host(h); err != nil {
			return nil, err
		}
	}
	b.versionsFiles()
	return b.out, nil
}

// Installed returns all resources that drover may have installed on the reachable hosts. It computes them
// both with and without the local API load balancer, because the inventory's API endpoint, which replaces
// that load balancer, may have been set after the installation.
func Installed(in Inputs) ([]resource.Resource, error) {
	var all []resource.Resource
	// Any endpoint turns the load balancer off, so a placeholder will do.
	for _, endpoint := range []string{"", cmp.Or(in.Cluster.API.Endpoint, "any.example.net:6443")} {
		other := *in.Cluster
		other.API.Endpoint = endpoint
		one := in
		one.Cluster = &other
		rs, err := Hosts(one)
		if err != nil {
			return nil, err
		}
		all = append(all, rs...)
	}
	return all, nil
}
