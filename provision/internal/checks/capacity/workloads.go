package capacity

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/droverctl/drover/inventory"
)

// replicas returns the number of declared pods: the replicas of the workloads that the inventory lists for capacity
// planning.
func replicas(c *inventory.Cluster) (n int) {
	for _, w := range c.Capacity.Workloads {
		n += w.Replicas
	}
	return n
}

// pods returns how many pods need an IP address: CoreDNS's, and those of the workloads that the inventory
// declares for capacity planning.
func pods(c *inventory.Cluster) int64 { return int64(replicas(c) + c.CoreDNS.Replicas) }

// workloadAddresses checks that the pod network has an address for every declared pod.
func workloadAddresses(c *inventory.Cluster) []Check {
	if len(c.Capacity.Workloads) == 0 {
		return nil
	}
	need, have := pods(c), int64(1)<<(32-c.PodCIDR.Bits())
	return []Check{Check{
		ID: "workload-addresses", At: capacityAt(c), weight: float64(need - have),
		Measured:  fmt.Sprintf("%d pods need an address", need),
		Threshold: fmt.Sprintf("%d addresses in %s, warning above %d", have, c.PodCIDR, fourFifths(have)),
	}.judged(grade(need, fourFifths(have), have), "use a larger pod_cidr before the cluster is made, or declare fewer replicas")}
}

// workloadPods checks that max_pods of the remaining nodes suffices for all declared pods after the loss of the
// largest failure domains (such as racks). Capacity.Tolerate says how many domains may be lost.
func workloadPods(c *inventory.Cluster) []Check {
	if len(c.Capacity.Workloads) == 0 {
		return nil
	}
	room := map[string]int64{} // pod capacity by failure domain
	for _, h := range c.Hosts() {
		if isTainted(h) {
			continue
		}
		room[domainOf(h)] += int64(h.Kubelet.MaxPods) - 1 // calico-node uses one pod slot on every host
	}
	names := slices.SortedFunc(maps.Keys(room), func(a, b string) int {
		return cmp.Or(cmp.Compare(room[b], room[a]), cmp.Compare(a, b))
	})
	lost := names[:min(c.Capacity.Tolerate, len(names))]
	var left int64
	for _, name := range names[len(lost):] {
		left += room[name]
	}
	need := pods(c)
	without := ""
	if len(lost) > 0 {
		without = " without " + list(lost, "failure domain")
	}
	return []Check{Check{
		ID: "workload-pods", At: capacityAt(c), weight: float64(need - left),
		Measured:  fmt.Sprintf("%d pods to place", need),
		Threshold: fmt.Sprintf("%d places%s, warning above %d", left, without, fourFifths(left)),
	}.judged(grade(need, fourFifths(left), left), "add nodes in other failure domains, or declare fewer replicas")}
}

// isTainted reports whether a host has a taint that rejects pods without tolerations.
func isTainted(h inventory.Host) bool {
	return slices.ContainsFunc(h.Taints, func(t inventory.Taint) bool { return t.Effect != "PreferNoSchedule" })
}
