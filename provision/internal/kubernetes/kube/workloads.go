package kube

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/droverctl/drover/provision/internal/checks/placement"
)

// This file converts Nodes and pods for the scheduling simulator, package placement. No other code does.

// Placed holds nodes and pods as input for package placement.
type Placed struct {
	// Nodes have the allocatable resources that the fixed pods leave.
	Nodes     []placement.Node
	Workloads []placement.Workload // in the order of their first pods
	// Fixed are the requests, by node, of the pods that are in no workload and only take room.
	Fixed map[string]placement.Resources
	// Loose are workloads with required pod affinity or anti-affinity, which package placement ignores.
	Loose []string
}

// Placed converts the whole cluster, for capacity planning. Static and terminating pods are fixed, because they are
// not recreated elsewhere. The taints that Kubernetes sets for a node's state are left out: they are temporary, or
// duplicate Cordoned.
func (l Load) Placed() Placed {
	out := placed(pointers(l.Nodes), pointers(l.Pods), func(p *corev1.Pod) bool { return isDaemon(p) || evictable(p) })
	for i := range out.Nodes {
		n := &out.Nodes[i]
		n.Taints = slices.DeleteFunc(n.Taints, func(t placement.Taint) bool { return strings.HasPrefix(t.Key, stateTaint) })
	}
	return out
}

// stateTaint is the prefix of the taints that Kubernetes sets for a node's state.
const stateTaint = "node.kubernetes.io/"

// placed converts the nodes and pods. Pods that simulate accepts are grouped into workloads, unless they are
// terminating. All others are fixed. A DaemonSet gets no replica count, because the simulator places one of its pods
// on every node that accepts it.
func placed(all []*corev1.Node, pods []*corev1.Pod, simulate func(*corev1.Pod) bool) Placed {
	out := Placed{Nodes: make([]placement.Node, len(all)), Fixed: map[string]placement.Resources{}}
	nodes := map[string]*placement.Node{}
	for i, n := range all {
		out.Nodes[i] = nodeOf(n)
		nodes[n.Name] = &out.Nodes[i]
	}
	index := map[string]int{} // positions in out.Workloads, by workloadKey
	for _, p := range pods {
		if p.DeletionTimestamp != nil || !simulate(p) {
			out.fix(p, nodes[p.Spec.NodeName])
			continue
		}
		key := workloadKey(p)
		at, known := index[key]
		if !known {
			at = len(out.Workloads)
			index[key] = at
			w := workloadOf(p)
			out.Workloads = append(out.Workloads, w)
			if !w.DaemonSet && requiresPodAffinity(p) {
				out.Loose = append(out.Loose, w.Name)
			}
		}
		w := &out.Workloads[at]
		if w.DaemonSet {
			continue
		}
		w.Replicas++
		if p.Spec.NodeName != "" {
			w.Running[p.Spec.NodeName]++
		}
	}
	return out
}

// pointers returns pointers to the elements of a slice, which are too large to copy.
func pointers[T any](all []T) []*T {
	out := make([]*T, len(all))
	for i := range all {
		out[i] = &all[i]
	}
	return out
}

// fix adds the requests of a pod to Fixed, and subtracts them from its node n. n is nil if it is not listed.
func (pl Placed) fix(p *corev1.Pod, n *placement.Node) {
	at := p.Spec.NodeName
	if at == "" {
		return
	}
	requested := requests(p)
	f, a := pl.Fixed[at], amountOf(requested)
	pl.Fixed[at] = placement.Resources{CPU: f.CPU + a.CPU, Memory: f.Memory + a.Memory, Pods: f.Pods + 1}
	if n == nil {
		return
	}
	n.Allocatable.CPU -= a.CPU
	n.Allocatable.Memory -= a.Memory
	n.Allocatable.Pods--
	for name, quantity := range extendedOf(requested) {
		n.Extended[name] -= quantity
	}
}

// nodeOf converts a Node, without any pods.
func nodeOf(n *corev1.Node) placement.Node {
	all := amountOf(n.Status.Allocatable)
	node := placement.Node{
		Name: n.Name, Labels: n.Labels, Cordoned: n.Spec.Unschedulable, NotReady: nodeTrouble(n) != "",
		Allocatable: placement.Resources{CPU: all.CPU, Memory: all.Memory, Pods: n.Status.Allocatable.Pods().Value()},
		Extended:    map[string]int64{},
	}
	maps.Copy(node.Extended, extendedOf(n.Status.Allocatable))
	for _, t := range n.Spec.Taints {
		node.Taints = append(node.Taints, placement.Taint{Key: t.Key, Value: t.Value, Effect: placement.Effect(t.Effect)})
	}
	return node
}

func resources(p *corev1.Pod) placement.Resources {
	a := amountOf(requests(p))
	return placement.Resources{CPU: a.CPU, Memory: a.Memory}
}

func isDaemon(p *corev1.Pod) bool {
	by := metav1.GetControllerOf(p)
	return by != nil && by.Kind == "DaemonSet"
}

// workloadName returns the namespace and name of a pod's controller, or of the pod if it has none.
func workloadName(p *corev1.Pod) string {
	if by := metav1.GetControllerOf(p); by != nil {
		return p.Namespace + "/" + by.Name
	}
	return podName(p)
}

// workloadKey is the same for pods that are replicas of one workload. The pods of one controller can
// differ, for example during an update.
func workloadKey(p *corev1.Pod) string {
	kind := ""
	if by := metav1.GetControllerOf(p); by != nil {
		kind = by.Kind
	}
	w := workloadOf(p)
	if w.DaemonSet { // a node runs one of its pods, even if they have different rules
		return fmt.Sprint(kind, w.Name, w.Requests)
	}
	return fmt.Sprint(kind, w.Name, w.Requests, w.Extended, w.NodeSelector, w.NodeAffinity.String(), w.Tolerations)
}

// workloadOf converts a pod into a workload with no replicas.
func workloadOf(p *corev1.Pod) placement.Workload {
	requested := requests(p)
	sum := amountOf(requested)
	w := placement.Workload{
		Name: workloadName(p), Requests: placement.Resources{CPU: sum.CPU, Memory: sum.Memory}, Extended: extendedOf(requested),
		NodeSelector: p.Spec.NodeSelector, DaemonSet: isDaemon(p), Running: map[string]int{},
	}
	for _, t := range p.Spec.Tolerations {
		w.Tolerations = append(w.Tolerations, placement.Toleration{
			Key: t.Key, Value: t.Value, Exists: t.Operator == corev1.TolerationOpExists, Effect: placement.Effect(t.Effect),
		})
	}
	for _, c := range p.Spec.TopologySpreadConstraints {
		s := placement.Spread{Over: c.TopologyKey, MaxSkew: int(c.MaxSkew), Hard: c.WhenUnsatisfiable == corev1.DoNotSchedule}
		if c.MinDomains != nil {
			s.MinDomains = int(*c.MinDomains)
		}
		s.HonorTaints = c.NodeTaintsPolicy != nil && *c.NodeTaintsPolicy == corev1.NodeInclusionPolicyHonor
		w.Spread = append(w.Spread, s)
	}
	// Each pod of a DaemonSet has a node affinity for its own node.
	if a := p.Spec.Affinity; a != nil && a.NodeAffinity != nil && !w.DaemonSet {
		w.NodeAffinity = a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	}
	return w
}

func requiresPodAffinity(p *corev1.Pod) bool {
	a := p.Spec.Affinity
	return a != nil && (a.PodAffinity != nil && len(a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution) > 0 ||
		a.PodAntiAffinity != nil && len(a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution) > 0)
}
