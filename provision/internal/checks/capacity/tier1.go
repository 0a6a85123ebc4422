package capacity

import (
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/listing"
)

// Tier1 runs the capacity checks that need facts about the hosts, such as their CPUs and disks, and about the
// running pods. The order of the results is fixed.
func Tier1(in Inputs) []Check { return Tier1Of(in, Place(in)) }

// Tier1Of is like Tier1, but reuses fits, the results of the scheduling simulation.
func Tier1Of(in Inputs, fits Fits) []Check {
	in = in.taintUnreachable() // no pod can be scheduled on a host whose kubelet sends no heartbeats
	return slices.Concat(
		factsMissing(in),
		masterCPU(in),
		masterMemory(in),
		nodePods(in),
		nodeAllocatable(in),
		workloadFits(in, fits),
		headroom(in, fits),
		headroomPods(in, fits),
		nodeDisk(in),
		nodeInodes(in),
		etcdDisk(in),
		nodeSwap(in),
		nodeMTU(in),
		nodeConntrack(in),
	)
}

// factsMissing warns about unreachable hosts, so that unchecked hosts do not count as passed.
func factsMissing(in Inputs) []Check {
	if len(in.Unreachable) == 0 {
		return nil
	}
	return []Check{Check{
		ID: "facts-missing", At: in.Cluster.Where.Block.Ptr(),
		Measured:  fmt.Sprintf("%s could not be asked: %s", listing.Count(len(in.Unreachable), "host"), some(in.Unreachable)),
		Threshold: "0",
	}.judged(Warn, "make them reachable; until then nothing is known of what they can hold")}
}

// verdict is the result of a check for one host.
type verdict struct {
	status              Status
	measured, threshold string
	fix                 string
	// near is the margin to the threshold: lower is worse. Of the hosts that pass, the one with the lowest margin
	// is reported.
	near float64
	at   *diag.Range // position in the inventory; nil means the host's block
}

// perHost checks each host. It returns one Check per host that does not pass, and one for all others,
// which shows the host closest to the threshold. judge returns false if the facts are unknown.
func (in Inputs) perHost(id string, hosts []inventory.Host, judge func(inventory.Host, HostFacts) (verdict, bool)) []Check {
	var bad []Check
	var nearest verdict
	var on string
	passed := 0
	for _, h := range hosts {
		f, ok := in.Hosts[h.Name]
		if !ok {
			continue
		}
		v, ok := judge(h, f)
		if !ok {
			continue
		}
		if v.at == nil {
			v.at = h.Where.Block.Ptr()
		}
		if v.status != Pass {
			bad = append(bad, Check{ID: id, Subject: h.Name, At: v.at, Measured: v.measured, Threshold: v.threshold, weight: -v.near}.judged(v.status, v.fix))
			continue
		}
		if passed++; passed == 1 || v.near < nearest.near {
			nearest, on = v, h.Name
		}
	}
	if passed == 0 {
		return bad
	}
	measured := fmt.Sprintf("%s on %s", nearest.measured, on)
	if passed > 1 {
		measured += fmt.Sprintf(", the nearest of %d hosts", passed)
	}
	return append(bad, Check{ID: id, At: nearest.at, Measured: measured, Threshold: nearest.threshold}.judged(Pass, ""))
}

// least grades a value against lower limits.
func least[T int64 | float64](n, warn, fail T) Status {
	switch {
	case n < fail:
		return Fail
	case n < warn:
		return Warn
	}
	return Pass
}

// some formats a list of names, truncated after the first few.
func some(names []string) string { return listing.Short(names, 5) }

// size formats bytes with a binary unit.
func size(n int64) string {
	if n == 0 {
		return "0"
	}
	if n < 0 {
		return "-" + size(-n)
	}
	return listing.Bytes(n)
}
