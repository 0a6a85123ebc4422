package placement

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// Labels of nodes with a meaning in Kubernetes.
const (
	LabelHost   = "kubernetes.io/hostname"
	LabelDomain = "topology.kubernetes.io/zone"
)

// Resources are the resources that the scheduler counts.
type Resources struct {
	CPU    int64 `json:"cpu_milli"`
	Memory int64 `json:"memory_bytes"`
	Pods   int64 `json:"pods"`
}

func (r Resources) plus(o Resources) Resources {
	return Resources{r.CPU + o.CPU, r.Memory + o.Memory, r.Pods + o.Pods}
}

// Effect is the effect of a taint on pods that do not tolerate it.
type Effect string

// The scheduler treats NoExecute like NoSchedule.
const (
	NoSchedule       Effect = "NoSchedule"
	PreferNoSchedule Effect = "PreferNoSchedule"
	NoExecute        Effect = "NoExecute"
)

// Taint keeps pods that do not tolerate it away from a node.
type Taint struct {
	Key, Value string
	Effect     Effect
}

// Toleration allows a pod on nodes with a matching taint. An empty Key with Exists matches all
// keys, an empty Effect all effects.
type Toleration struct {
	Key, Value string
	Exists     bool // any value matches
	Effect     Effect
}

// Node is a Kubernetes node as the simulation sees it. Name and Domain also serve as the labels LabelHost and
// LabelDomain, unless Labels overrides them.
type Node struct {
	Name        string
	Domain      string // failure domain; if empty, the node alone forms the domain "host NAME"
	Labels      map[string]string
	Taints      []Taint
	Allocatable Resources
	Cordoned    bool
	NotReady    bool
	// Extended are the other allocatable resources by name, such as GPUs, huge pages and ephemeral
	// storage. If it is nil, they are unknown and limit no pod.
	Extended map[string]int64
}

// label returns the value of a label, and whether the node has it.
func (n *Node) label(key string) (string, bool) {
	if value, ok := n.Labels[key]; ok {
		return value, true
	}
	switch {
	case key == LabelHost:
		return n.Name, true
	case key == LabelDomain && n.Domain != "":
		return n.Domain, true
	}
	return "", false
}

// domain returns the failure domain. By default a node has its own.
func (n *Node) domain() string {
	if n.Domain == "" {
		return "host " + n.Name
	}
	return n.Domain
}

// taints returns the taints, including those that Kubernetes sets for the state of a node.
func (n *Node) taints() []Taint {
	all := n.Taints
	if n.Cordoned {
		all = append(slices.Clip(all), Taint{Key: "node.kubernetes.io/unschedulable", Effect: NoSchedule})
	}
	if n.NotReady {
		all = append(slices.Clip(all),
			Taint{Key: "node.kubernetes.io/not-ready", Effect: NoSchedule}, Taint{Key: "node.kubernetes.io/not-ready", Effect: NoExecute})
	}
	return all
}

// Spread is a topology spread constraint.
type Spread struct {
	Over        string // the topology key: LabelHost, LabelDomain or another label
	MaxSkew     int    // 0 means 1
	Hard        bool   // whenUnsatisfiable: DoNotSchedule; otherwise ScheduleAnyway
	MinDomains  int
	HonorTaints bool // nodeTaintsPolicy: Honor; otherwise domains count even if the pods do not tolerate the taints of their nodes
}

// Workload is a set of identical pods.
type Workload struct {
	Name     string
	Replicas int // ignored for a DaemonSet
	// Requests are the requests of one pod: of its containers, or of its init containers if they are higher, plus its
	// overhead. Requests.Pods is ignored, because a pod always counts as one.
	Requests     Resources
	Extended     map[string]int64 // its other requests by name; all are positive
	NodeSelector map[string]string
	NodeAffinity *corev1.NodeSelector // the required node affinity, or nil
	Tolerations  []Toleration
	Spread       []Spread
	DaemonSet    bool // one pod on each node that accepts it, placed before all others
	// Running is the number of replicas that are running, by node. They stay there. Replicas on
	// unknown nodes are placed again.
	Running map[string]int
}

// untolerated counts the taints with one of the effects that a workload does not tolerate.
func (w *Workload) untolerated(taints []Taint, effects ...Effect) (count int) {
	for _, t := range taints {
		tolerates := func(o Toleration) bool { return o.tolerates(t) }
		if slices.Contains(effects, t.Effect) && !slices.ContainsFunc(w.tolerations(), tolerates) {
			count++
		}
	}
	return count
}

// tolerations returns the tolerations of a workload. The DaemonSet controller adds some to those of
// a DaemonSet.
func (w *Workload) tolerations() []Toleration {
	if !w.DaemonSet {
		return w.Tolerations
	}
	return append(slices.Clip(w.Tolerations),
		Toleration{Key: "node.kubernetes.io/not-ready", Exists: true, Effect: NoExecute},
		Toleration{Key: "node.kubernetes.io/unreachable", Exists: true, Effect: NoExecute},
		Toleration{Key: "node.kubernetes.io/disk-pressure", Exists: true, Effect: NoSchedule},
		Toleration{Key: "node.kubernetes.io/memory-pressure", Exists: true, Effect: NoSchedule},
		Toleration{Key: "node.kubernetes.io/pid-pressure", Exists: true, Effect: NoSchedule},
		Toleration{Key: "node.kubernetes.io/unschedulable", Exists: true, Effect: NoSchedule})
}

// sorted returns the sorted keys of a map.
func sorted[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
