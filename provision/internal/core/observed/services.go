package observed

import (
	"context"
	"net/netip"
	"slices"
	"sync"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// dnsPort is the port of the cluster's DNS Service, which every cluster has and whose pods run on several hosts.
const dnsPort = 53

// askServices has each BIG-IP that was probed connect to a service address, as its clients do. The function that it
// returns waits for them, and adds the outcome to their probes.
func (c *collector) askServices(ctx context.Context) (record func()) {
	if !c.want.Health {
		return func() {}
	}
	to := netip.AddrPortFrom(c.Cluster.DNSAddress(), dnsPort)
	found := make([]probe.Connections, len(c.Cluster.BigIPs))
	var asked sync.WaitGroup
	for i, f5 := range c.Cluster.BigIPs {
		announces := func(node inventory.Host) bool { return f5.Near(node.Address) } // masters announce no service addresses
		if _, probed := c.Probes[f5.Name]; probed && slices.ContainsFunc(c.Cluster.KubeNodes, announces) {
			asked.Go(func() {
				var err error
				if found[i], err = probe.Connect(ctx, c.Fleet.Reader(f5.Name), to); err != nil {
					found[i] = probe.Connections{To: to, Err: err}
				}
			})
		}
	}
	return func() {
		asked.Wait()
		for i, f5 := range c.Cluster.BigIPs {
			if snap, probed := c.Probes[f5.Name]; probed {
				snap.Service = found[i]
				c.Probes[f5.Name] = snap
			}
		}
	}
}
