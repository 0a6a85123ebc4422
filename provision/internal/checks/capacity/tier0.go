package capacity

import (
	"slices"

	"github.com/droverctl/drover/inventory"
)

// Tier0 runs the capacity checks that need only the inventory and no access to hosts, in a fixed order.
func Tier0(c *inventory.Cluster) []Check { return Tier0Of(Inputs{Cluster: c}) }

// Tier0Of is like Tier0, but assumes that the failure domains (such as racks) in in.Lost are down.
func Tier0Of(in Inputs) []Check {
	c := in.Cluster
	return slices.Concat(
		masterCount(c),
		quorumDomain(c, in.Lost),
		failureDomains(c),
		serviceCIDR(c),
		podBlocks(c),
		podsPerHost(c),
		clusterSize(c),
		meshSize(c),
		routeReflectors(c, in.Lost),
		bigipSessions(c),
		bigipRoutes(c),
		workloadAddresses(c),
		workloadPods(c),
	)
}
