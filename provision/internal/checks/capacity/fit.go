package capacity

import (
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/checks/placement"
)

// Fits holds the results of simulating the scheduler for two sets of pods: the workloads that the inventory
// declares, and the pods that are running.
type Fits struct {
	Declared *Fit // nil when nothing is declared
	Running  *Fit // nil if the running pods were not read from the API
}

// Fit is the placement of workloads on the hosts with known facts: on all of them, and after the worst
// tolerated loss of failure domains.
type Fit struct {
	All  placement.Result // with all hosts
	Loss placement.Loss   // after the loss
	More []int            // by workload of All: how many more of its pods would fit

	whose  string   // the name of the set of pods in messages
	asks   []Amount // by workload: the requests of one pod
	unseen int      // schedulable hosts without known facts
}

// Place simulates the scheduler. That is slow for a large cluster, so callers reuse the result.
func Place(in Inputs) Fits {
	var out Fits
	in = in.taintUnreachable()
	tolerate := in.Cluster.Capacity.Tolerate // how many failure domains the cluster must be able to lose
	if hosts := untainted(in.Cluster); len(in.Cluster.Capacity.Workloads) > 0 && len(in.known(hosts)) > 0 {
		out.Declared = fitOf(in.nodes(hosts, false), in.declared(), declaredWorkloads, tolerate)
		out.Declared.unseen = len(hosts) - len(in.known(hosts))
	}
	if hosts := in.Cluster.Hosts(); in.Running != nil {
		out.Running = fitOf(in.nodes(hosts, true), in.Pods, runningPods, tolerate)
		out.Running.unseen = len(untainted(in.Cluster)) - len(in.known(untainted(in.Cluster)))
	}
	return out
}

// many limits the cost of the simulation, counted as the pods to reschedule over the losses of all failure
// domains. Above it, only the loss of the largest domains is simulated.
const many = 2_000_000

// fitOf places workloads on nodes: once on all of them, and once without the worst tolerate failure domains.
func fitOf(nodes []placement.Node, workloads []placement.Workload, whose string, tolerate int) *Fit {
	p := placement.Place(nodes, workloads)
	f := &Fit{whose: whose, All: p.Result(), More: p.More()}
	for i := range workloads {
		r := workloads[i].Requests
		f.asks = append(f.asks, Amount{inventory.MilliCPU(r.CPU), inventory.Bytes(r.Memory)})
	}
	if p.Losses() > many {
		f.Loss = p.LikelyLoss(tolerate)
	} else {
		f.Loss = p.WorstLoss(tolerate)
	}
	return f
}

// nodes converts the hosts with known facts for package placement. With live they are as the cluster
// reports them; otherwise as in the inventory, minus the requests of DaemonSets and static pods.
func (in Inputs) nodes(hosts []inventory.Host, live bool) []placement.Node {
	var out []placement.Node
	for _, h := range in.known(hosts) {
		if in.Hosts[h.Name].NoRoom {
			continue
		}
		all, left := in.allocatable(h)
		n := in.node(h, live)
		// left is what remains of all after DaemonSets and static pods. One pod slot is set aside as well.
		n.Allocatable = placement.Resources{CPU: max(0, int64(left.CPU)), Memory: max(0, int64(left.Memory)), Pods: int64(h.Kubelet.MaxPods) - 1}
		if live { // the DaemonSets are among the workloads to place
			n.Allocatable = placement.Resources{CPU: max(0, int64(all.CPU)), Memory: max(0, int64(all.Memory)), Pods: int64(h.Kubelet.MaxPods)}
			fixed := in.Hosts[h.Name].Fixed
			n.Allocatable.CPU -= fixed.CPU
			n.Allocatable.Memory -= fixed.Memory
			n.Allocatable.Pods -= fixed.Pods
		}
		out = append(out, n)
	}
	return out
}

// declared returns the workloads that the inventory declares, converted for package placement.
func (in Inputs) declared() []placement.Workload {
	var out []placement.Workload
	for _, w := range in.Cluster.Capacity.Workloads {
		out = append(out, placement.Workload{Name: w.Name, Replicas: w.Replicas, Requests: placement.Resources{CPU: int64(w.CPU), Memory: int64(w.Memory)}})
	}
	return out
}

// outcome returns the result for a workload, or the zero value if it is unknown.
func (f *Fit) outcome(name string) placement.Outcome {
	if f == nil {
		return placement.Outcome{}
	}
	i := slices.IndexFunc(f.All.Workloads, func(o placement.Outcome) bool { return o.Workload == name && !o.DaemonSet })
	if i < 0 {
		return placement.Outcome{}
	}
	return f.All.Workloads[i]
}

// short counts the pods, except those of DaemonSets, that find no node for one of the given reasons. It also
// returns the first workload with such pods.
func short(r placement.Result, of ...placement.Shortage) (pods int, first placement.Outcome) {
	for _, o := range r.Workloads {
		if o.Missing == 0 || o.DaemonSet || !slices.Contains(of, o.Short) {
			continue
		}
		if pods == 0 {
			first = o
		}
		pods += o.Missing
	}
	return pods, first
}
