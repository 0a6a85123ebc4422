package capacity

import (
	"cmp"
	"fmt"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/listing"
)

// This file has the capacity checks for address ranges and cluster size, which need only the inventory. In each,
// grade(n, warn, fail) gives the status of a value, judged completes the Check with that status and a fix, and At
// is the position of the checked setting in the inventory.

// serviceCIDR checks that the service network holds the cluster's own services, and that its allocation
// bitmap in etcd stays small.
func serviceCIDR(c *inventory.Cluster) []Check {
	bits := c.ServiceCIDR.Bits()
	size := int64(1) << (32 - bits)
	check := Check{
		ID: "service-cidr", At: c.Where.At("service_cidr").Ptr(),
		Measured:  fmt.Sprintf("%s has %d addresses", c.ServiceCIDR, size),
		Threshold: "10 to 1048576 addresses (/28 to /12)",
	}
	switch {
	case size < 10:
		return []Check{check.judged(Fail, "use a service_cidr of /28 or larger; it cannot be changed later")}
	case bits < 12:
		return []Check{check.judged(Fail, "use a service_cidr of /12 or smaller")}
	}
	return []Check{check.judged(Pass, "")}
}

// blocks returns how many of Calico's blocks of pod addresses a host needs to run max_pods pods.
func blocks(c *inventory.Cluster, h inventory.Host) int64 {
	size := int64(1) << (32 - c.Calico.BlockSize)
	return (int64(h.Kubelet.MaxPods) + size - 1) / size
}

// allBlocks returns the sum of blocks over all hosts.
func allBlocks(c *inventory.Cluster) (n int64) {
	for _, h := range c.Hosts() {
		n += blocks(c, h)
	}
	return n
}

// podBlocks checks that the pod network has enough address blocks for all hosts at max_pods.
func podBlocks(c *inventory.Cluster) []Check {
	need, have := allBlocks(c), int64(1)<<(c.Calico.BlockSize-c.PodCIDR.Bits())
	return []Check{Check{
		ID: "pod-blocks", At: c.Where.At("pod_cidr").Ptr(), weight: float64(need - have),
		Measured:  fmt.Sprintf("%d blocks of /%d for %s", need, c.Calico.BlockSize, listing.Count(len(c.Hosts()), "host")),
		Threshold: fmt.Sprintf("%d blocks in %s, warning above %d", have, c.PodCIDR, fourFifths(have)),
	}.judged(grade(need, fourFifths(have), have), "use a larger pod_cidr, or fewer pods a host, as kubelet { max_pods = 64 }; "+
		"neither pod_cidr nor block_size can be changed later")}
}

// maxBlocks is Calico's default limit of address blocks per host.
const maxBlocks = 20

// podsPerHost checks the highest max_pods of any host against two limits: the addresses that Calico can give one
// host, and the 110 pods that Kubernetes is tested with.
func podsPerHost(c *inventory.Cluster) []Check {
	var most inventory.Host
	for _, h := range c.Hosts() {
		if h.Kubelet.MaxPods > most.Kubelet.MaxPods {
			most = h
		}
	}
	blocks := cmp.Or(c.Calico.MaxBlocksPerHost, maxBlocks)
	pods, addresses := int64(most.Kubelet.MaxPods), int64(blocks)<<(32-c.Calico.BlockSize)
	over := int64(0) // excess pods over all hosts, so that adding another overfull host counts as worse
	for _, h := range c.Hosts() {
		over += max(0, int64(h.Kubelet.MaxPods)-addresses)
	}
	warn, _ := limits(c, "pods-per-host", 110, 0)
	at := most.Kubelet.Where.At("max_pods").Ptr()
	return []Check{
		Check{
			ID: "pod-addresses-per-host", At: at, weight: float64(over),
			Measured:  fmt.Sprintf("max_pods %d on %s", pods, most.Name),
			Threshold: fmt.Sprintf("%d addresses in %s", addresses, listing.Count(blocks, "block")),
		}.judged(grade(pods, addresses, addresses), "lower kubelet { max_pods = … }, raise calico { max_blocks_per_host = … }, "+
			"or choose a smaller block_size there before the cluster is made"),
		Check{
			ID: "pods-per-host", At: at,
			Measured:  fmt.Sprintf("max_pods %d on %s", pods, most.Name),
			Threshold: figure(warn) + " pods",
		}.judged(grade(float64(pods), warn, float64(pods)), "prove it on your machines, or write kubelet { max_pods = 110 }"),
	}
}

// clusterSize warns above the numbers of hosts and pods that Kubernetes is tested with.
func clusterSize(c *inventory.Cluster) []Check {
	hosts, pods := int64(len(c.Hosts())), int64(replicas(c))
	return []Check{
		Check{
			ID: "cluster-hosts", At: c.Where.Block.Ptr(),
			Measured: listing.Count(int(hosts), "host"), Threshold: "5000",
		}.judged(grade(hosts, 5000, hosts), "make several clusters"),
		Check{
			ID: "cluster-pods", At: capacityAt(c),
			Measured: listing.Count(int(pods), "declared pod"), Threshold: "150000",
		}.judged(grade(pods, 150_000, pods), "make several clusters"),
	}
}

// capacityAt returns the position of the inventory's capacity block.
func capacityAt(c *inventory.Cluster) *diag.Range { return c.Capacity.Where.Block.Ptr() }
