package capacity

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/droverctl/drover/provision/internal/checks/placement"
	"github.com/droverctl/drover/provision/listing"
)

// The names used in messages for the two sets of pods whose scheduling is simulated.
const (
	declaredWorkloads = "declared workloads"
	runningPods       = "running pods"
)

// declaredRequests returns the total requests of the declared workloads.
func (in Inputs) declaredRequests() (a Amount) {
	for _, w := range in.Cluster.Capacity.Workloads {
		a = a.plus(Amount{w.CPU, w.Memory}.times(w.Replicas))
	}
	return a
}

// headroom checks that enough CPU and memory remain in the worst case of losing as many failure domains as
// the inventory tolerates. Workloads declared in the inventory must fit both by total requests and in the
// scheduling simulation. The total requests of running pods cause at most a warning, because those pods may
// be able to run on tainted hosts, whose capacity is not counted.
func headroom(in Inputs, all Fits) []Check {
	hosts := in.known(untainted(in.Cluster))
	unseen := len(untainted(in.Cluster)) - len(hosts) // schedulable hosts whose size is unknown
	if len(hosts) == 0 && unseen > 0 || len(in.Cluster.Capacity.Workloads) == 0 && in.Running == nil {
		return nil
	}
	room := map[string]Amount{} // the resources available to workloads, by failure domain
	for _, h := range hosts {
		_, left := in.allocatable(h)
		room[domainOf(h)] = room[domainOf(h)].plus(left)
	}
	// one checks CPU or memory, assuming that the failure domains with the most of it are lost.
	one := func(r resourceOf) Check {
		names := slices.SortedFunc(maps.Keys(room), func(a, b string) int {
			return cmp.Or(cmp.Compare(r.of(room[b]), r.of(room[a])), cmp.Compare(a, b))
		})
		lost := names[:min(in.Cluster.Capacity.Tolerate, len(names))]
		var left int64
		for _, name := range names[len(lost):] {
			left += r.of(room[name])
		}
		without := ""
		if len(lost) > 0 {
			without = " without " + list(lost, "failure domain")
		}
		warn, _ := limits(in.Cluster, r.id, 80, 0)
		declared, running := r.of(in.declaredRequests()), r.of(in.runningOnUntainted())
		need, by := declared, declaredWorkloads
		if running > need || len(in.Cluster.Capacity.Workloads) == 0 {
			need, by = running, runningPods
		}
		check := Check{
			ID: r.id, At: capacityAt(in.Cluster),
			Measured:  fmt.Sprintf("%s ask for %s", by, r.show(need)),
			Threshold: fmt.Sprintf("%s%s, warning above %s%%", r.show(left), without, figure(warn)),
			weight:    float64(need - left), slack: r.slack,
		}
		status := Pass
		if declared > 0 {
			status = grade(float64(declared), float64(left)*warn/100, float64(left))
		}
		if running > 0 && float64(running) > float64(left)*warn/100 {
			status = worse(status, Warn)
		}
		s, text := all.without(r, len(untainted(in.Cluster)) == 0)
		check.Measured += text
		if status = worse(status, s); status == Fail {
			check.weight = max(0, float64(declared-left), all.Declared.unplaced(r)) + all.Running.unplaced(r)
		}
		if status == Fail && unseen > 0 { // the unknown hosts may have the missing room
			check.Threshold += fmt.Sprintf(" (%s not checked)", listing.Count(unseen, "host"))
			status = Warn
		}
		return check.judged(status, "add nodes in other failure domains, enlarge the existing ones, or declare smaller workloads")
	}
	return []Check{one(cpuOf()), one(memoryOf())}
}

// headroomPods checks that max_pods leaves room for all running pods after the tolerated loss of failure domains.
// workloadPods does so for the workloads that the inventory declares.
func headroomPods(in Inputs, all Fits) []Check {
	fit := all.Running
	if fit == nil || fit.All.Wanted == 0 {
		return nil
	}
	n, first := short(fit.Loss.Result, placement.ShortPods)
	check := Check{
		ID: "headroom-pods", At: capacityAt(in.Cluster), weight: float64(n),
		Measured:  fmt.Sprintf("%d of %d running pods find no place for max_pods", n, fit.All.Wanted),
		Threshold: "0",
	}
	if lost := fit.Loss.Domains; len(lost) > 0 {
		check.Threshold += " without " + list(lost, "failure domain")
	}
	status := Pass
	if n > 0 {
		check.Measured += fmt.Sprintf(", for example %s: %s", first.Workload, first.Why)
		status = Fail
	}
	if status == Fail && fit.unseen > 0 {
		check.Threshold += fmt.Sprintf(" (%s not checked)", listing.Count(fit.unseen, "host"))
		status = Warn
	}
	return []Check{check.judged(status, "add nodes in other failure domains, or raise kubelet { max_pods = … }")}
}

// resourceOf describes how to check and format one resource: CPU or memory.
type resourceOf struct {
	id    string             // ID of the check
	short placement.Shortage // how the simulation names a lack of this resource
	of    func(Amount) int64 // selects this resource from an Amount
	show  func(int64) string
	slack float64 // how much a result may worsen and still count as unchanged
}

func cpuOf() resourceOf {
	return resourceOf{
		id: "headroom-cpu", short: placement.ShortCPU,
		of:   func(a Amount) int64 { return int64(a.CPU) },
		show: func(n int64) string { return figure(float64(n)/1000) + " CPU" },
	}
}

// memoryOf describes the memory check. Its slack is the tolerance when two results are compared: identical
// machines report slightly different amounts of memory.
func memoryOf() resourceOf {
	return resourceOf{
		id: "headroom-memory", short: placement.ShortMemory,
		of:   func(a Amount) int64 { return int64(a.Memory) },
		show: size, slack: 256 << 20,
	}
}

// runningOnUntainted returns the requests of pods that run on untainted hosts or are pending.
func (in Inputs) runningOnUntainted() Amount {
	if in.Running == nil {
		return Amount{}
	}
	a := *in.Running
	for _, h := range in.Cluster.Hosts() {
		if isTainted(h) {
			a = a.minus(in.RunningOn[h.Name])
		}
	}
	return a
}

// without returns the status and message for pods that cannot be scheduled after the loss of failure
// domains. A shortage of the resource is a failure. Pods blocked by node or spread constraints cause at
// most a warning, unless none is true, which means that the cluster has no untainted host.
func (f Fits) without(of resourceOf, none bool) (worst Status, text string) {
	worst = Pass
	for _, fit := range []*Fit{f.Declared, f.Running} {
		if fit == nil {
			continue
		}
		r, where := fit.Loss.Result, "on all hosts"
		if len(fit.Loss.Domains) > 0 {
			where = "without " + list(fit.Loss.Domains, "failure domain")
		}
		// n pods lack this resource, or CPU and memory on the same node. pinned pods are blocked by constraints.
		n, first := short(r, of.short, placement.ShortTogether)
		pinned, bound := short(r, placement.ShortNode, placement.ShortSpread)
		switch {
		case n > 0:
			worst = Fail
			text += fmt.Sprintf("; %d of %d %s find no place %s, for example %s: %s", n, r.Wanted, fit.pods(), where, first.Workload, first.Why)
		case pinned > 0 && none:
			worst = Fail
			text += fmt.Sprintf("; %d of %d %s find no place %s, for example %s: %s", pinned, r.Wanted, fit.pods(), where, bound.Workload, bound.Why)
		case pinned > 0 && fit == f.Running: // may be intended, as for pods with local data
			worst = worse(worst, Warn)
			text += fmt.Sprintf("; %d of %d %s can run on no other node %s, for example %s: %s", pinned, r.Wanted, fit.pods(), where, bound.Workload, bound.Why)
		// All pods were placed, but within the simulation's safety margin. Warn once, for the scarcer resource.
		case r.Placed < r.Wanted && missing(r) == 0 && fit.scarcer() == of.id:
			worst = worse(worst, Warn)
			text += fmt.Sprintf("; %d %s barely fit %s", r.Wanted, fit.pods(), where)
		}
	}
	return worst, text
}

// unplaced returns the requests of the pods that are not placed after the loss of failure domains.
func (f *Fit) unplaced(r resourceOf) (sum float64) {
	if f == nil {
		return 0
	}
	for i, o := range f.Loss.Result.Workloads {
		if !o.DaemonSet {
			sum += float64(o.Missing) * float64(r.of(f.asks[i]))
		}
	}
	return sum
}

// pods returns the name of f's pods in messages.
func (f *Fit) pods() string {
	if f.whose == declaredWorkloads {
		return "declared pods"
	}
	return f.whose
}

// missing returns the number of pods that found no node.
func missing(r placement.Result) (n int) {
	for _, o := range r.Workloads {
		n += o.Missing
	}
	return n
}

// scarcer returns the ID of the check for the resource that is scarcer after the loss of failure domains.
func (f *Fit) scarcer() string {
	free, all := f.Loss.Result.Free, f.Loss.Result.Allocatable
	if all.CPU == 0 || all.Memory == 0 || float64(free.CPU)/float64(all.CPU) <= float64(free.Memory)/float64(all.Memory) {
		return "headroom-cpu"
	}
	return "headroom-memory"
}
