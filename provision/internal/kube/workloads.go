package kube

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/droverctl/drover/provision/internal/placement"
)

// Placed holds the cluster's pods as input for the scheduling simulator, package placement.
type Placed struct {
	Workloads []placement.Workload
	// Fixed are the resources, by node, of pods that are not recreated elsewhere: static pods and
	// pods that are terminating.
	Fixed map[string]placement.Resources
	// Loose are workloads with required pod affinity or anti-affinity, which package placement ignores.
	Loose []string
}

// Placed groups the pods by controller. A DaemonSet gets no replica count, because the simulator places one of its pods
// on every node that accepts it.
func (l Load) Placed() Placed {
	out := Placed{Fixed: map[string]placement.Resources{}}
	index := map[string]int{}
	for i := range l.Pods {
		p := &l.Pods[i]
		daemon := isDaemon(p)
		if !daemon && !evictable(p) || p.DeletionTimestamp != nil {
			if at := p.Spec.NodeName; at != "" {
				f, asks := out.Fixed[at], resources(p)
				out.Fixed[at] = placement.Resources{CPU: f.CPU + asks.CPU, Memory: f.Memory + asks.Memory, Pods: f.Pods + 1}
			}
			continue
		}
		key := workloadKey(p)
		at, known := index[key]
		if !known {
			at = len(out.Workloads)
			index[key] = at
			w := workloadOf(p)
			out.Workloads = append(out.Workloads, w)
			if !daemon && requiresPodAffinity(p) {
				out.Loose = append(out.Loose, w.Name)
			}
		}
		w := &out.Workloads[at]
		if daemon {
			continue
		}
		w.Replicas++
		if p.Spec.NodeName != "" {
			w.Running[p.Spec.NodeName]++
		}
	}
	return out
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

func taintsOf(n *corev1.Node) (out []placement.Taint) {
	for _, t := range n.Spec.Taints {
		out = append(out, placement.Taint{Key: t.Key, Value: t.Value, Effect: placement.Effect(t.Effect)})
	}
	return out
}

// NodeRules are the properties of a node that restrict which pods it accepts.
type NodeRules struct {
	Labels   map[string]string
	Taints   []placement.Taint
	Cordoned bool
}

// Rules returns the rules of all nodes, by name.
func (l Load) Rules() map[string]NodeRules {
	out := map[string]NodeRules{}
	for i := range l.Nodes {
		n := &l.Nodes[i]
		s := NodeRules{Labels: n.Labels, Cordoned: n.Spec.Unschedulable}
		for _, t := range taintsOf(n) {
			// Skip the taints that Kubernetes sets for a node's state: they are temporary, or duplicate Cordoned.
			if !strings.HasPrefix(t.Key, stateTaint) {
				s.Taints = append(s.Taints, t)
			}
		}
		out[n.Name] = s
	}
	return out
}

// stateTaint is the prefix of the taints that Kubernetes sets for a node's state.
const stateTaint = "node.kubernetes.io/"
