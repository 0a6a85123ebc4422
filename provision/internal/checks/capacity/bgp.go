package capacity

import (
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/listing"
)

// This file has the capacity checks for BGP, which need only the inventory. In each, grade(n, warn, fail) gives the
// status of a value, and judged completes the Check with that status and a fix. At is the position of the checked
// setting in the inventory; weight ranks results of one check, and higher is worse.

// The default numbers of hosts at which the mesh-size check warns and fails. The number of sessions in a full
// BGP mesh grows with the square of the number of hosts.
const (
	meshWarn = 80
	meshFail = 100
)

// meshSize checks the size of the BGP mesh, in which every host has a session with every other.
func meshSize(c *inventory.Cluster) []Check {
	if c.Calico.Topology != inventory.TopologyMesh {
		return nil
	}
	n := len(c.Hosts())
	warn, fail := limits(c, "mesh-size", meshWarn, meshFail)
	return []Check{Check{
		ID: "mesh-size", At: c.Calico.Where.At("topology").Ptr(), weight: float64(n),
		Measured:  fmt.Sprintf("%s, %d sessions", listing.Count(n, "host"), n*(n-1)/2),
		Threshold: fmt.Sprintf("%s hosts, warning from %s", figure(fail), figure(warn)),
	}.judged(grade(float64(n), warn-1, fail), `plan for calico { topology = "route_reflectors" }; drover never switches by itself`)}
}

// routeReflectors checks that the route reflectors span at least two failure domains, because hosts lose their
// routes if all reflectors fail. down lists the failure domains that are assumed to have failed.
func routeReflectors(c *inventory.Cluster, down []string) []Check {
	if c.Calico.Topology != inventory.TopologyRouteReflectors {
		return nil
	}
	domains, left := map[string]bool{}, 0 // left counts the reflectors outside the failed domains
	for _, h := range c.Hosts() {
		if !slices.Contains(c.Calico.RouteReflectors, h.Name) {
			continue
		}
		if !slices.Contains(down, domainOf(h)) {
			left++
		}
		domain := h.FailureDomain
		if domain == "" { // such a host is a failure domain of its own
			domain = "host " + h.Name
		}
		domains[domain] = true
	}
	status := Pass
	if len(domains) < 2 {
		status = Warn
	}
	check := Check{
		ID: "route-reflectors", At: c.Calico.Where.At("route_reflectors").Ptr(),
		Measured:  fmt.Sprintf("%s in %s", listing.Count(len(c.Calico.RouteReflectors), "route reflector"), listing.Count(len(domains), "failure domain")),
		Threshold: "2 in 2 failure domains",
	}
	if len(down) > 0 && left == 0 {
		check.Measured += ", and none is left"
		return []Check{check.judged(Fail, "name route reflectors in other failure domains as well")}
	}
	return []Check{check.judged(status, "name route reflectors in two failure domains")}
}

// bigipSessions checks max_peers: a BIG-IP has one BGP session with every host.
func bigipSessions(c *inventory.Cluster) (checks []Check) {
	for _, f5 := range c.BigIPs {
		check := Check{ID: "bigip-sessions", Subject: f5.Name, At: f5.Where.At("max_peers").Ptr()}
		checks = append(checks, bigipLimit(check, int64(len(c.Hosts())), int64(f5.MaxPeers), "BGP session",
			"raise max_peers if the unit can hold more, or make several clusters")...)
	}
	return checks
}

// bigipRoutes checks max_routes: a BIG-IP learns every address block and the service network.
func bigipRoutes(c *inventory.Cluster) (checks []Check) {
	routes := allBlocks(c) + 1
	for _, f5 := range c.BigIPs {
		check := Check{ID: "bigip-routes", Subject: f5.Name, At: f5.Where.At("max_routes").Ptr()}
		checks = append(checks, bigipLimit(check, routes, int64(f5.MaxRoutes), "route",
			"raise max_routes if the unit can hold more, or use larger blocks (a smaller block_size number) before the cluster is made")...)
	}
	return checks
}

// bigipLimit completes a check of n sessions or routes against a BIG-IP's limit. Without a limit (0) there is no check.
func bigipLimit(check Check, n, limit int64, noun, fix string) []Check {
	if limit == 0 {
		return nil
	}
	check.weight, check.Measured = float64(n-limit), listing.Count(int(n), noun)
	check.Threshold = fmt.Sprintf("%d, warning above %d", limit, fourFifths(limit))
	return []Check{check.judged(grade(n, fourFifths(limit), limit), fix)}
}
