package capacity

import (
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/checks/allocatable"
	"github.com/droverctl/drover/provision/internal/checks/placement"
	"github.com/droverctl/drover/provision/listing"
)

// evictMemory is the kubelet's default hard eviction threshold for memory.
const evictMemory = "100Mi"

// kept returns the CPU and memory of a host that pods cannot use: the kubelet's reservations, its eviction
// threshold and huge pages.
func (in Inputs) kept(h inventory.Host, f HostFacts) Amount {
	k := allocatable.Kept(in.Cluster, h, f.CPUs, f.Memory)
	return Amount{inventory.MilliCPU(k.CPU), inventory.Bytes(k.Memory + evictsAt(h, "memory.available", evictMemory, f.Memory) + f.Huge)}
}

// allocatable returns the allocatable resources of a host, and what is left of them after DaemonSets and
// static pods.
func (in Inputs) allocatable(h inventory.Host) (all, left Amount) {
	f := in.Hosts[h.Name]
	machine := f.CPUs > 0 && f.Memory > 0
	// model means that the value is computed from the machine's size and the inventory's reservations. AsWritten
	// always asks for that; AsKnown, the default, only if the inventory reserves resources.
	model := machine && (f.Reckoned == AsWritten || f.Reckoned == AsKnown && in.Cluster.Capacity.Reserves())
	if f.Allocatable != nil && !model { // use the Node's reported value unless it must be recomputed
		all = *f.Allocatable
	} else {
		all = Amount{inventory.MilliCPU(1000 * f.CPUs), inventory.Bytes(f.Memory)}.minus(in.kept(h, f))
	}
	return all, all.minus(in.fixedRequests(h))
}

func (a Amount) String() string {
	return fmt.Sprintf("%s CPU and %s", figure(float64(a.CPU)/1000), size(int64(a.Memory)))
}

// nodeAllocatable checks that each host has room for more than its DaemonSets and static pods.
func nodeAllocatable(in Inputs) []Check {
	return in.perHost("node-allocatable", in.Cluster.Hosts(), func(h inventory.Host, f HostFacts) (verdict, bool) {
		all, left := in.allocatable(h)
		v := verdict{
			status:   Pass,
			measured: fmt.Sprintf("%s allocatable", all), threshold: fmt.Sprintf("more than %s for DaemonSets", in.fixedRequests(h)),
			fix:  "reserve less, in kubelet { config = { … } } or capacity { reservation = … }, or give the host more",
			near: float64(left.Memory),
		}
		if left.CPU <= 0 || left.Memory <= 0 {
			v.status = Fail
		}
		// Reckoned is not AsKnown if this run reconfigures the host's kubelet. A restarted kubelet rejects running
		// pods that no longer fit, so the requests of all pods on the host (held) must stay allocatable.
		if held := in.HeldOn[h.Name]; f.Reckoned != AsKnown && held != (Amount{}) && !all.holds(held) {
			v.status, v.threshold = Fail, fmt.Sprintf("%s for the pods that run there", held)
			v.near = float64(all.Memory - held.Memory)
		}
		return v, f.CPUs > 0 && f.Memory > 0 || f.Allocatable != nil
	})
}

// untainted returns the hosts that accept pods without tolerations.
func untainted(c *inventory.Cluster) []inventory.Host {
	return slices.DeleteFunc(c.Hosts(), isTainted)
}

// workloadFits checks that some host is large enough for one pod of each workload that the inventory declares, and
// that all replicas fit while no host is lost. all holds the results of the scheduling simulation.
func workloadFits(in Inputs, all Fits) []Check {
	hosts := in.known(untainted(in.Cluster))
	unseen := len(untainted(in.Cluster)) - len(hosts) // hosts whose size is unknown
	if len(hosts) == 0 {
		return nil
	}
	room := make([]Amount, len(hosts))
	for i, h := range hosts {
		_, room[i] = in.allocatable(h)
	}
	var checks []Check
	for _, w := range in.Cluster.Capacity.Workloads {
		asks := Amount{w.CPU, w.Memory}
		fits, domains, most := 0, map[string]bool{}, Amount{}
		for i, h := range hosts {
			left := room[i]
			if most = (Amount{max(most.CPU, left.CPU), max(most.Memory, left.Memory)}); left.holds(asks) {
				fits++
				domains[domainOf(h)] = true
			}
		}
		check := Check{
			ID: "workload-fits", Subject: w.Name, At: w.Where.Block.Ptr(),
			Measured:  fmt.Sprintf("one pod asks for %s; %d of %s can take it; the most that is left on one is %s", asks, fits, listing.Count(len(hosts), "host"), most),
			Threshold: fmt.Sprintf("1 host, warning unless more than %s have one", listing.Count(in.Cluster.Capacity.Tolerate, "failure domain")),
		}
		status, found := Pass, all.Declared.outcome(w.Name)
		if found.Short == placement.ShortPods { // workload-pods checks max_pods
			found = placement.Outcome{}
		}
		check.weight = float64(found.Missing)
		if found.Missing > 0 && fits > 0 {
			check.Measured += fmt.Sprintf("; %d of %d find no place: %s", found.Missing, w.Replicas, found.Why)
		}
		switch {
		case (fits == 0 || found.Missing > 0) && unseen > 0: // the pods may still fit on an unchecked host
			check.Measured += fmt.Sprintf(" (%s not checked)", listing.Count(unseen, "host"))
			status = Warn
		case fits == 0 || found.Missing > 0:
			status = Fail
		// The cluster must survive the loss of Tolerate failure domains, which could take all hosts that fit.
		case len(domains) <= in.Cluster.Capacity.Tolerate && unseen == 0:
			status = Warn
		}
		checks = append(checks, check.judged(status, "declare smaller pods, or add large enough hosts in other failure domains"))
	}
	return checks
}

// domainOf returns the failure domain of a host. A host without one is treated as a domain of its own; the
// failureDomains check warns about that.
func domainOf(h inventory.Host) string {
	if h.FailureDomain != "" {
		return h.FailureDomain
	}
	return "host " + h.Name
}
