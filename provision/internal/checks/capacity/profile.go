package capacity

import (
	"fmt"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/listing"
)

// This file has the capacity checks of machine sizes. Each passes perHost a function that returns the verdict for
// one host, and false if the check does not apply or the facts are unknown. least(n, warn, fail) grades a value
// against lower limits, and grade against upper ones. near is the distance from the threshold.

// The minimum that kubeadm requires for a control plane node.
const (
	floorCPU    = 2
	floorMemory = 1700 << 20
)

// step is a row of a sizing table: the CPUs and memory that each master needs for up to this many nodes.
// Memory is given in decimal gigabytes, because the kernel reports less than 8 GiB on an 8 GiB machine.
type step struct {
	nodes  int
	cpus   int
	memory int64
}

// profile is a table of recommended master sizes, with its source.
type profile struct {
	source string
	steps  []step // the last one also applies to larger clusters
}

// profiles returns the profiles by name. Published tables differ by large factors, so each result names
// its source.
func profiles() map[string]profile {
	const gb = 1e9
	return map[string]profile{
		"lean": {"RKE2's requirements, by agents", []step{
			{225, 2, 4 * gb}, {450, 4, 8 * gb}, {1300, 8, 16 * gb}, {5000, 16, 32 * gb},
		}},
		"standard": {"kube-up on GCE, sizes of masters by nodes", []step{
			{5, 2, 3.75 * gb}, {10, 2, 7.5 * gb}, {100, 4, 15 * gb}, {250, 8, 30 * gb}, {500, 16, 60 * gb}, {5000, 32, 120 * gb},
		}},
		"large": {"OpenShift 4.10, control plane by workers", []step{
			{24, 4, 16 * gb}, {120, 8, 32 * gb}, {252, 16, 64 * gb}, {5000, 16, 96 * gb},
		}},
	}
}

// masterSize returns the recommended size of masters for the cluster, and the source of that figure.
func masterSize(c *inventory.Cluster) (step, string) {
	name := c.Capacity.Profile
	p, ok := profiles()[name]
	if !ok { // validation of the inventory reports it
		name = "standard"
		p = profiles()[name]
	}
	nodes := len(c.KubeNodes)
	last := p.steps[len(p.steps)-1]
	for _, s := range p.steps {
		if nodes <= s.nodes {
			last = s
			break
		}
	}
	return last, fmt.Sprintf("profile %s at %s: %s", name, listing.Count(nodes, "node"), p.source)
}

// masterCPU warns about masters with fewer cores than the profile recommends, and fails below kubeadm's minimum.
func masterCPU(in Inputs) []Check {
	want, source := masterSize(in.Cluster)
	warn, fail := limits(in.Cluster, "master-cpu", float64(want.cpus), floorCPU)
	return in.perHost("master-cpu", in.Cluster.KubeMasters, func(_ inventory.Host, f HostFacts) (verdict, bool) {
		return verdict{
			status:   least(float64(f.CPUs), warn, fail),
			measured: listing.Count(f.CPUs, "core"), threshold: fmt.Sprintf("%s cores (%s), FAIL below %s", figure(warn), source, figure(fail)),
			fix:  "give the master more cores, or choose another profile: capacity { profile = … }",
			near: float64(f.CPUs),
		}, f.CPUs > 0
	})
}

// masterMemory is like masterCPU, for memory. Its thresholds are in MiB.
func masterMemory(in Inputs) []Check {
	want, source := masterSize(in.Cluster)
	const mib = 1 << 20
	warn, fail := limits(in.Cluster, "master-memory", float64(want.memory)/mib, floorMemory/mib)
	return in.perHost("master-memory", in.Cluster.KubeMasters, func(_ inventory.Host, f HostFacts) (verdict, bool) {
		return verdict{
			status:   least(float64(f.Memory)/mib, warn, fail),
			measured: size(f.Memory), threshold: fmt.Sprintf("%s (%s), FAIL below %s", size(int64(warn*mib)), source, size(int64(fail*mib))),
			fix:  "give the master more memory, or choose another profile: capacity { profile = … }",
			near: float64(f.Memory),
		}, f.Memory > 0
	})
}

// nodePods checks max_pods against the cores, because each pod costs the kubelet and the runtime CPU. It
// only checks an explicit max_pods: the kubelet's default is the same for machines of all sizes.
func nodePods(in Inputs) []Check {
	return in.perHost("node-pods", in.Cluster.Hosts(), func(h inventory.Host, f HostFacts) (verdict, bool) {
		pods, most := int64(h.Kubelet.MaxPods), min(110, 10*int64(f.CPUs))
		return verdict{
			status:   grade(pods, most, pods),
			measured: fmt.Sprintf("max_pods %d with %s", pods, listing.Count(f.CPUs, "core")), threshold: fmt.Sprintf("%d pods", most),
			fix:  fmt.Sprintf("write kubelet { max_pods = %d } in the host's block, or give it more cores", most),
			near: float64(most - pods), at: h.Kubelet.Where.At("max_pods").Ptr(),
		}, f.CPUs > 0 && h.Kubelet.Where.Written("max_pods")
	})
}
