package capacity

import (
	"fmt"

	"github.com/droverctl/drover/inventory"
)

// This file has the capacity checks of the hosts' kernel settings. Each passes perHost a function that returns the
// verdict for one host, and false if the check does not apply or the facts are unknown. A verdict's near is its
// distance from the threshold, and at is the position of the related setting in the inventory.

// nodeSwap warns about swap that the inventory gives to pods, because memory that they requested may be swapped out.
func nodeSwap(in Inputs) []Check {
	return in.perHost("node-swap", in.Cluster.Hosts(), func(h inventory.Host, f HostFacts) (verdict, bool) {
		measured, swap := "no swap", f.Swap
		if settings, _ := h.Kubelet.Config["memorySwap"].(map[string]any); swap > 0 && settings["swapBehavior"] != "LimitedSwap" {
			measured, swap = "no swap for pods", 0
		} else if swap > 0 {
			measured = size(swap) + " of swap"
		}
		return verdict{
			status: grade(swap, 0, swap), measured: measured, threshold: "none",
			fix: "take memorySwap out of the kubelet's config", near: float64(-swap), at: h.Kubelet.Where.At("config").Ptr(),
		}, f.Surveyed
	})
}

// nodeMTU checks that all hosts have the same MTU. Without encapsulation, pods have the MTU of their host,
// and oversized packets are silently lost where ICMP is blocked.
func nodeMTU(in Inputs) []Check {
	counts, usual := map[int]int{}, 0 // usual becomes the most common MTU; the larger one wins a tie
	for _, h := range in.Cluster.Hosts() {
		if m := in.Hosts[h.Name].MTU; m > 0 {
			counts[m]++
			if usual == 0 || counts[m] > counts[usual] || counts[m] == counts[usual] && m > usual {
				usual = m
			}
		}
	}
	return in.perHost("node-mtu", in.Cluster.Hosts(), func(_ inventory.Host, f HostFacts) (verdict, bool) {
		v := verdict{status: Pass, measured: fmt.Sprintf("MTU %d", f.MTU), threshold: fmt.Sprintf("MTU %d, as most hosts have", usual)}
		if f.MTU != usual {
			v.status, v.fix = Warn, fmt.Sprintf("set the MTU of the interface that has the host's address to %d, on the switch as well", usual)
		}
		return v, f.MTU > 0
	})
}

// kube-proxy's defaults for the size of the conntrack table: entries per core, and the minimum.
const (
	conntrackPerCore = 32_768
	conntrackLeast   = 131_072
)

// nodeConntrack checks the kernel's conntrack limit, if kube-proxy is configured not to set it.
func nodeConntrack(in Inputs) []Check {
	return in.perHost("node-conntrack", in.Cluster.Hosts(), func(h inventory.Host, f HostFacts) (verdict, bool) {
		want := max(conntrackLeast, conntrackPerCore*int64(f.CPUs))
		settings, _ := in.Cluster.KubeProxyOf(h).Config["conntrack"].(map[string]any)
		if perCore, set := settings["maxPerCore"]; !set || perCore != int64(0) {
			return verdict{}, false
		}
		return verdict{
			status:   least(f.Conntrack, want, 0),
			measured: fmt.Sprintf("the limit is %d entries", f.Conntrack), threshold: fmt.Sprintf("%d", want),
			fix:  fmt.Sprintf("set net.netfilter.nf_conntrack_max = %d, or let kube-proxy set it: leave out conntrack.maxPerCore = 0", want),
			near: float64(f.Conntrack - want), at: in.Cluster.KubeProxyOf(h).Where.At("config").Ptr(),
		}, f.Conntrack > 0 && f.CPUs > 0
	})
}
