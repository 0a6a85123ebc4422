package kube

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/droverctl/drover/provision/internal/checks/placement"
)

// Load holds the pods of a cluster and the nodes that they can run on.
type Load struct {
	Nodes   []corev1.Node
	Pods    []corev1.Pod // that have not terminated
	Budgets []policyv1.PodDisruptionBudget
}

// Load reads the nodes, pods and disruption budgets.
func (c *Client) Load(ctx context.Context) (l Load, err error) {
	if l.Nodes, err = c.allNodes(ctx); err != nil {
		return l, fmt.Errorf("list nodes: %w", err)
	}
	if l.Pods, err = c.pods(ctx, metav1.NamespaceAll); err != nil {
		return l, err
	}
	l.Pods = slices.DeleteFunc(l.Pods, func(p corev1.Pod) bool { return finished(&p) })
	budgets, err := c.typed.PolicyV1().PodDisruptionBudgets(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return l, fmt.Errorf("list disruption budgets: %w", err)
	}
	l.Budgets = budgets.Items
	return l, nil
}

// KubeletAlive reports whether a node exists and its kubelet reports its status, Ready or not.
func (l Load) KubeletAlive(name string) bool {
	return slices.ContainsFunc(l.Nodes, func(n corev1.Node) bool { return n.Name == name && kubeletAlive(&n) })
}

// Serves reports whether a node remains, besides those in gone, that is Ready, accepts pods and announces Service
// addresses over BGP.
func (l Load) Serves(gone ...string) bool {
	return slices.ContainsFunc(l.Nodes, func(n corev1.Node) bool {
		return !slices.Contains(gone, n.Name) && nodeTrouble(&n) == "" && !n.Spec.Unschedulable && n.Labels[corev1.LabelNodeExcludeBalancers] == ""
	})
}

// AfterUpgrade returns the load as it is when an upgrade has uncordoned the nodes that it has cordoned.
func (l Load) AfterUpgrade() Load {
	l.Nodes = slices.Clone(l.Nodes)
	for i := range l.Nodes {
		if n := &l.Nodes[i]; cordonedFor(n) == Upgrade {
			n.Spec.Unschedulable, n.Spec.Taints = false, slices.DeleteFunc(slices.Clone(n.Spec.Taints), isCordonTaint)
		}
	}
	return l
}

// Evicted lists the pods that a drain of these nodes evicts.
func (l Load) Evicted(gone ...string) []corev1.Pod {
	var out []corev1.Pod
	for i := range l.Pods {
		p := &l.Pods[i]
		if slices.Contains(gone, p.Spec.NodeName) && evictable(p) && p.DeletionTimestamp == nil {
			out = append(out, *p)
		}
	}
	return out
}

// WithoutRoom simulates removing the nodes in gone, and lists the evicted pods that may stay Pending, each with
// the reason. Pods with the largest CPU requests come first. The simulation (package placement) ignores
// affinities between pods.
func (l Load) WithoutRoom(gone ...string) []string {
	// Pods without a controller are not recreated.
	evicted := slices.DeleteFunc(l.Evicted(gone...), func(p corev1.Pod) bool { return metav1.GetControllerOf(&p) == nil })
	if len(evicted) == 0 {
		return nil
	}
	slices.SortFunc(evicted, func(a, b corev1.Pod) int {
		return cmp.Or(cmp.Compare(resources(&b).CPU, resources(&a).CPU), cmp.Compare(podName(&a), podName(&b)))
	})
	// moving has the evicted pods by workload, and keys the workloads in the order of their first pods.
	var keys []string
	moving, controllers := map[string][]*corev1.Pod{}, map[string]bool{}
	for i := range evicted {
		p := &evicted[i]
		key := workloadKey(p)
		if moving[key] == nil {
			keys, controllers[workloadName(p)] = append(keys, key), true
		}
		moving[key] = append(moving[key], p)
	}
	nodes, staying := l.remaining(gone)
	// Other replicas of these workloads count for topology spread. All other pods only take room.
	in := placed(nodes, append(pointers(evicted), staying...), func(p *corev1.Pod) bool {
		return controllers[workloadName(p)] && moving[workloadKey(p)] != nil
	})
	for i := range in.Nodes {
		if n := &in.Nodes[i]; n.Cordoned || n.NotReady { // it has no room, even for pods that tolerate its state
			n.Allocatable.Pods = 0
		}
	}
	var out []string
	for at, o := range placement.Place(in.Nodes, in.Workloads).WorstOutcomes() {
		// The simulation only counts the replicas that do not fit. They are identical, so name the last ones.
		pods := moving[keys[at]]
		for _, p := range pods[len(pods)-o.Missing:] {
			out = append(out, fmt.Sprintf("%s (%s)", podName(p), whyPending(p, o)))
		}
	}
	return out
}

// remaining returns the nodes that are not in gone and send heartbeats, and their pods.
func (l Load) remaining(gone []string) (nodes []*corev1.Node, pods []*corev1.Pod) {
	stays := map[string]bool{}
	for i := range l.Nodes {
		if n := &l.Nodes[i]; !slices.Contains(gone, n.Name) && kubeletAlive(n) {
			nodes, stays[n.Name] = append(nodes, n), true
		}
	}
	for i := range l.Pods {
		if stays[l.Pods[i].Spec.NodeName] {
			pods = append(pods, &l.Pods[i])
		}
	}
	return nodes, pods
}

// whyPending explains why a pod would stay Pending, given the simulated outcome of its workload.
func whyPending(p *corev1.Pod, o placement.Outcome) string {
	switch o.Short {
	case placement.ShortNode:
		return "no remaining node accepts it: see node labels, taints and cordons"
	case placement.ShortSpread, placement.ShortExtended:
		return o.Why
	}
	r := requests(p)
	return fmt.Sprintf("requests %s CPU and %s memory", r.Cpu(), r.Memory())
}
