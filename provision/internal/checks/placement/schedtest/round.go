package schedtest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/droverctl/drover/provision/internal/checks/placement"
)

// Round is one test scenario on a Server: nodes and workloads that replace those of the previous scenario. Its
// node names have a prefix such as "r1-".
type Round struct {
	*Server
	name      string // "r1", "r2", …: its namespace, and the prefix of its nodes
	workloads map[string]*placement.Workload
	owners    map[string]types.UID // UID of each workload's ReplicaSet
	pods      int                  // counter for unique pod names
}

const lastNode = "last"

// Last returns the sentinel node that is created last in each round. It accepts only one marker pod; once that
// pod is bound, the scheduler has seen all nodes.
func Last() placement.Node {
	return placement.Node{Name: lastNode, Taints: []placement.Taint{{Key: lastNode, Effect: placement.NoSchedule}}, Allocatable: placement.Resources{Pods: 1}}
}

// Begin deletes the nodes of the previous round and creates those of a new round. Only the pods of
// DaemonSets are created.
func (s *Server) Begin(ctx context.Context, nodes []placement.Node, workloads []placement.Workload) (*Round, error) {
	s.rounds++
	r := &Round{Server: s, name: fmt.Sprintf("r%d", s.rounds), workloads: map[string]*placement.Workload{}, owners: map[string]types.UID{}}
	// Pods without a node would otherwise be placed on the new nodes.
	for _, space := range s.spaces {
		if err := s.client.CoreV1().Pods(space).DeleteCollection(ctx, *metav1.NewDeleteOptions(0), metav1.ListOptions{}); err != nil {
			return nil, err
		}
	}
	s.spaces = []string{r.name}
	for _, name := range s.old {
		if err := s.client.CoreV1().Nodes().Delete(ctx, name, metav1.DeleteOptions{}); err != nil {
			return nil, err
		}
	}
	s.old = nil
	space := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: r.name}}
	if _, err := s.client.CoreV1().Namespaces().Create(ctx, space, metav1.CreateOptions{}); err != nil {
		return nil, err
	}
	for i := range workloads {
		if err := r.own(ctx, &workloads[i]); err != nil {
			return nil, err
		}
	}
	for _, n := range append(slices.Clip(nodes), Last()) {
		if err := r.addNode(ctx, n); err != nil {
			return nil, err
		}
	}
	if err := r.settled(ctx); err != nil {
		return nil, err
	}
	if err := r.turn(ctx, s.rounds%(len(nodes)+1)); err != nil {
		return nil, err
	}
	return r, r.daemons(ctx, nodes, workloads)
}

// turn advances the index at which the scheduler starts to scan the nodes, which affects its choice among
// equal nodes. It submits pods pinned to the full sentinel node, each of which advances the index by one.
func (r *Round) turn(ctx context.Context, by int) error {
	for range by {
		p := r.pod(&placement.Workload{Name: "turn"})
		p.OwnerReferences = nil
		r.pin(p, lastNode)
		if _, err := r.client.CoreV1().Pods(r.name).Create(ctx, p, metav1.CreateOptions{}); err != nil {
			return err
		}
	}
	if _, err := r.Decided(ctx); err != nil {
		return err
	}
	return r.client.CoreV1().Pods(r.name).DeleteCollection(ctx, *metav1.NewDeleteOptions(0), metav1.ListOptions{LabelSelector: "app=turn"})
}

// pin restricts a pod to one node.
func (r *Round) pin(p *corev1.Pod, node string) {
	p.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{
		NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchFields: []corev1.NodeSelectorRequirement{
			{Key: "metadata.name", Operator: corev1.NodeSelectorOpIn, Values: []string{r.nodeName(node)}}}}},
	}}}
}

// own creates the ReplicaSet of a workload. No controller runs that would act on it.
func (r *Round) own(ctx context.Context, w *placement.Workload) error {
	r.workloads[w.Name] = w
	labels := map[string]string{"app": w.Name}
	set := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Name: w.Name}, Spec: appsv1.ReplicaSetSpec{
		Selector: &metav1.LabelSelector{MatchLabels: labels},
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: r.pod(w).Spec},
	}}
	made, err := r.client.AppsV1().ReplicaSets(r.name).Create(ctx, set, metav1.CreateOptions{})
	if err == nil {
		r.owners[w.Name] = made.UID
	}
	return err
}

func (r *Round) nodeName(name string) string { return r.name + "-" + name }

func (r *Round) addNode(ctx context.Context, n placement.Node) error {
	name := r.nodeName(n.Name)
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelHostname: name}}}
	if n.Domain != "" {
		node.Labels[corev1.LabelTopologyZone] = n.Domain
	}
	maps.Copy(node.Labels, n.Labels)
	api := r.client.CoreV1().Nodes()
	node, err := api.Create(ctx, node, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	r.old = append(r.old, name)
	has := corev1.ResourceList{
		corev1.ResourceCPU:    *resource.NewMilliQuantity(n.Allocatable.CPU, resource.DecimalSI),
		corev1.ResourceMemory: *resource.NewQuantity(n.Allocatable.Memory, resource.BinarySI),
		corev1.ResourcePods:   *resource.NewQuantity(n.Allocatable.Pods, resource.DecimalSI),
	}
	node.Status = corev1.NodeStatus{Capacity: has, Allocatable: has, Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}
	if node, err = api.UpdateStatus(ctx, node, metav1.UpdateOptions{}); err != nil {
		return err
	}
	// The API server taints a new node as not ready. The controller that removes the taint is not
	// running.
	node.Spec.Taints = nil
	for _, t := range n.Taints {
		node.Spec.Taints = append(node.Spec.Taints, corev1.Taint{Key: t.Key, Value: t.Value, Effect: corev1.TaintEffect(t.Effect)})
	}
	if n.Cordoned {
		node.Spec.Unschedulable = true
		node.Spec.Taints = append(node.Spec.Taints, corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule})
	}
	_, err = api.Update(ctx, node, metav1.UpdateOptions{})
	return err
}

// settled waits until the scheduler has seen all nodes. The scheduler sees them in creation order, so it is
// enough to wait until it binds a marker pod to the last one.
func (r *Round) settled(ctx context.Context) error {
	p := r.pod(&placement.Workload{Name: lastNode, Tolerations: []placement.Toleration{{Key: lastNode, Exists: true}}})
	p.OwnerReferences = nil
	p.Spec.NodeSelector = map[string]string{corev1.LabelHostname: r.nodeName(lastNode)}
	if _, err := r.client.CoreV1().Pods(r.name).Create(ctx, p, metav1.CreateOptions{}); err != nil {
		return err
	}
	return r.wait("the scheduler to see the nodes", func() (bool, error) {
		p, err := r.client.CoreV1().Pods(r.name).Get(ctx, p.Name, metav1.GetOptions{})
		return err == nil && p.Spec.NodeName != "", err
	})
}

// daemons creates the pods that the DaemonSet controller would create: one per node, restricted to
// that node.
func (r *Round) daemons(ctx context.Context, nodes []placement.Node, workloads []placement.Workload) error {
	for i := range workloads {
		w := &workloads[i]
		if !w.DaemonSet {
			continue
		}
		for _, n := range nodes {
			p := r.pod(w)
			r.pin(p, n.Name)
			if _, err := r.client.CoreV1().Pods(r.name).Create(ctx, p, metav1.CreateOptions{}); err != nil {
				return err
			}
		}
	}
	_, err := r.Decided(ctx)
	return err
}

func (r *Round) wait(what string, ok func() (bool, error)) error {
	var last error
	for deadline := time.Now().Add(3 * time.Minute); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		done, err := ok()
		if done {
			return nil
		}
		last = err
	}
	return fmt.Errorf("waited 3 minutes for %s: %v\n%s", what, last, r.scheduler.Log())
}
