package desired

import (
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/plan"
)

// BGP route reflectors replace the full mesh between the hosts in three steps. First a BGPPeer connects all
// hosts to the reflectors. Then the Nodes of the reflectors get the annotation that makes them pass routes on,
// and takes them out of the mesh. Last, the BGPConfiguration turns the mesh off.

// routeReflectors returns the names of the hosts that are route reflectors. A mesh has none.
func routeReflectors(c *inventory.Cluster) []string {
	if c.Calico.Topology != inventory.TopologyRouteReflectors {
		return nil
	}
	return c.Calico.RouteReflectors
}

// reflectorsPeerID returns the ID of the BGPPeer that connects all hosts to the route reflectors.
func reflectorsPeerID() plan.ID {
	key := kube.Key{Group: calico.Group, Kind: calico.PeerKind().Kind, Name: calico.ReflectorsPeer}
	return plan.NewID(plan.ClusterHost, "object", key.String())
}

// afterReflectors makes Calico's BGPConfiguration wait for the Nodes of the route reflectors. A run that does not
// update all of those Nodes, such as `drover node add` of another host, leaves an existing configuration as it is.
func afterReflectors(config resource.Object, in Inputs) resource.Object {
	for _, name := range routeReflectors(in.Cluster) {
		if h, listed := in.Cluster.Host(name); listed && (in.Only == nil || in.Only(name)) {
			config.Needs = append(slices.Clone(config.Needs), nodeID(h))
		} else {
			config.Leave = true
		}
	}
	return config
}
