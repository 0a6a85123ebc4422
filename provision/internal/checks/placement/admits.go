package placement

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"
)

// This file decides which nodes a workload may run on in the scheduling simulation, using the matching code of
// Kubernetes.

// Admits reports whether a node's labels and taints accept a workload's pods, regardless of free
// resources.
func (w *Workload) Admits(n *Node) bool {
	return w.untolerated(n.taints(), NoSchedule, NoExecute) == 0 && w.selector()(n.object())
}

// selector returns a function that reports whether a node matches the node selector and the required
// node affinity. As in the scheduler, an invalid term matches no node.
func (w *Workload) selector() func(*corev1.Node) bool {
	required := nodeaffinity.NewRequiredNodeAffinity(w.NodeSelector, &corev1.Affinity{
		NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: w.NodeAffinity},
	})
	return func(n *corev1.Node) bool {
		matches, err := required.Match(n)
		return matches && err == nil
	}
}

// selectsByName reports whether the workload's selector depends on the names of nodes. Such a selector must be
// evaluated for each node, rather than once for all nodes whose other labels are equal.
func (w *Workload) selectsByName() bool {
	if _, ok := w.NodeSelector[LabelHost]; ok {
		return true
	}
	isHost := func(r corev1.NodeSelectorRequirement) bool { return r.Key == LabelHost }
	return w.NodeAffinity != nil && slices.ContainsFunc(w.NodeAffinity.NodeSelectorTerms, func(t corev1.NodeSelectorTerm) bool {
		return len(t.MatchFields) > 0 || slices.ContainsFunc(t.MatchExpressions, isHost)
	})
}

// object returns a Node object with the node's name and all of its labels.
func (n *Node) object() *corev1.Node {
	labels := map[string]string{LabelHost: n.Name}
	if n.Domain != "" {
		labels[LabelDomain] = n.Domain
	}
	maps.Copy(labels, n.Labels)
	return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: n.Name, Labels: labels}}
}

func (o Toleration) tolerates(t Taint) bool {
	toleration := corev1.Toleration{Key: o.Key, Value: o.Value, Effect: corev1.TaintEffect(o.Effect)}
	if o.Exists {
		toleration.Operator = corev1.TolerationOpExists
	}
	const comparisonOperators = false // Lt and Gt are not modeled
	taint := corev1.Taint{Key: t.Key, Value: t.Value, Effect: corev1.TaintEffect(t.Effect)}
	return toleration.ToleratesTaint(klog.Logger{}, &taint, comparisonOperators)
}
