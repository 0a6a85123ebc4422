package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Node is the Node object that drover creates. Kubelets run with registerNode=false, so drover also
// sets what a kubelet would set when it registers.
type Node struct {
	Name   string
	Arch   string            // "amd64"
	Labels map[string]string // in addition to the host name, OS and architecture
	Taints []corev1.Taint
	// Annotations are set in addition to those in which drover records what it manages.
	Annotations map[string]string `json:",omitempty"`
	// Unverified marks a Node on which drover has yet to reach a test pod over the network. Held keeps pods and Service
	// addresses off it until then. Both only matter when the Node is created, or with Anew, which says that an empty
	// machine takes it over.
	Unverified, Held, Anew bool `json:"-"`
}

// drover records in annotations which labels, annotations and taints it set, to distinguish them from
// those of others. Server-side apply cannot do this for taints: the list is atomic, and the node controllers
// write to it.
const (
	managedLabels      = "drover.io/managed-labels"      // names, separated by commas
	managedTaints      = "drover.io/managed-taints"      // key:effect, separated by commas
	managedAnnotations = "drover.io/managed-annotations" // names, separated by commas; absent if there are none
)

// attachDetach lets the attach-detach controller manage a node's volumes. A kubelet sets it when it
// registers.
const attachDetach = "volumes.kubernetes.io/controller-managed-attach-detach"

// ApplyNode creates a Node object, or updates its labels, annotations and taints. Those that others
// set stay.
func (c *Client) ApplyNode(ctx context.Context, want Node) error {
	nodes := c.typed.CoreV1().Nodes()
	const tries = 5 // others change a node's status and taints all the time
	for try := 1; ; try++ {
		have, err := nodes.Get(ctx, want.Name, metav1.GetOptions{})
		switch {
		case apierrors.IsNotFound(err):
			fresh := want.mergeInto(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: want.Name}})
			fresh.Status.Conditions = initialConditions()
			want.markUnverified(fresh)
			_, err = nodes.Create(ctx, fresh, metav1.CreateOptions{FieldManager: FieldManager})
		case err == nil:
			err = c.patchNode(ctx, have, want.mergeInto(have))
		}
		switch {
		case err == nil:
			return nil
		case try < tries && (apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err)):
			continue
		}
		return fmt.Errorf("apply Node %s: %w", want.Name, err)
	}
}

// initialConditions returns the conditions of a new Node until its kubelet reports. Without them, the node
// controller would not taint the node, and pods would start before the network is ready: they retry
// only after 10 to 15 s. The kubelet replaces the first condition, Calico the second.
func initialConditions() []corev1.NodeCondition {
	now := metav1.Now()
	return []corev1.NodeCondition{{
		Type: corev1.NodeReady, Status: corev1.ConditionUnknown, LastTransitionTime: now,
		Reason: "NodeStatusNeverUpdated", Message: "Kubelet never posted node status.",
	}, {
		Type: corev1.NodeNetworkUnavailable, Status: corev1.ConditionTrue, LastTransitionTime: now,
		Reason: "CalicoNotUp", Message: "Calico has not come up on this node yet.",
	}}
}

// patchNode updates labels, annotations and taints. It fails with a conflict if the node was
// changed since it was read.
func (c *Client) patchNode(ctx context.Context, have, want *corev1.Node) error {
	if len(compareNodes(have, want)) == 0 {
		return nil
	}
	patch, err := json.Marshal(map[string]any{
		"metadata": map[string]any{
			"uid": have.UID, "resourceVersion": have.ResourceVersion,
			"labels":      mergeKeys(have.Labels, want.Labels),
			"annotations": mergeKeys(have.Annotations, want.Annotations),
		},
		"spec": map[string]any{"taints": want.Spec.Taints},
	})
	if err != nil {
		return err
	}
	_, err = c.typed.CoreV1().Nodes().Patch(ctx, want.Name, types.MergePatchType, patch,
		metav1.PatchOptions{FieldManager: FieldManager})
	return err
}

// Nodes maps names to Node objects.
type Nodes map[string]*corev1.Node

// Nodes lists all nodes.
func (c *Client) Nodes(ctx context.Context) (Nodes, error) {
	all, err := c.allNodes(ctx)
	if err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	out := make(Nodes, len(all))
	for i := range all {
		out[all[i].Name] = &all[i]
	}
	return out, nil
}

// Observe compares a Node object with the wanted one.
func (n Nodes) Observe(want Node) Observation {
	node := n[want.Name]
	if node == nil {
		return Observation{State: Absent}
	}
	o := Observation{State: AsWanted, Differences: compareNodes(node, want.mergeInto(node))}
	if node.DeletionTimestamp != nil {
		o.Differences = append(o.Differences, "it is being deleted")
	}
	if len(o.Differences) > 0 {
		o.State = Differs
	}
	return o
}

// Ready returns nil if all named nodes are Ready.
func (n Nodes) Ready(names ...string) error {
	var bad []string
	for _, name := range names {
		if why := nodeTrouble(n[name]); why != "" {
			bad = append(bad, name+" "+why)
		}
	}
	return notReady(bad)
}

// ObserveNodes compares Node objects with the wanted ones.
func (c *Client) ObserveNodes(ctx context.Context, want []Node) map[string]Observation {
	out := make(map[string]Observation, len(want))
	have, err := c.nodes(ctx, want)
	for _, w := range want {
		if err != nil {
			out[w.Name] = Observation{Err: fmt.Errorf("get Node %s: %w", w.Name, err)}
			continue
		}
		out[w.Name] = have.Observe(w)
	}
	return out
}

// nodes reads the named nodes: one by one if they are few, otherwise by listing all nodes.
func (c *Client) nodes(ctx context.Context, want []Node) (Nodes, error) {
	const few = 5
	if len(want) > few {
		return c.Nodes(ctx)
	}
	out := Nodes{}
	for _, w := range want {
		n, err := c.typed.CoreV1().Nodes().Get(ctx, w.Name, metav1.GetOptions{})
		switch {
		case err == nil:
			out[w.Name] = n
		case !apierrors.IsNotFound(err):
			return nil, err
		}
	}
	return out, nil
}

func (c *Client) allNodes(ctx context.Context) ([]corev1.Node, error) {
	return listAll[corev1.Node](ctx, metav1.ListOptions{}, c.typed.CoreV1().Nodes().List)
}

// mergeInto returns a copy of have with the wanted labels, annotations and taints.
func (n Node) mergeInto(have *corev1.Node) *corev1.Node {
	out := have.DeepCopy()
	labels := maps.Clone(n.Labels)
	if labels == nil {
		labels = map[string]string{}
	}
	labels[corev1.LabelHostname] = n.Name
	labels[corev1.LabelOSStable] = "linux"
	if n.Arch != "" {
		labels[corev1.LabelArchStable] = n.Arch
	}
	if out.Labels == nil {
		out.Labels = map[string]string{}
	}
	for _, gone := range split(have.Annotations[managedLabels]) {
		delete(out.Labels, gone)
	}
	maps.Copy(out.Labels, labels)

	out.Spec.Taints = n.mergeTaints(have)

	if out.Annotations == nil {
		out.Annotations = map[string]string{}
	}
	for _, gone := range append(split(have.Annotations[managedAnnotations]), managedAnnotations) {
		delete(out.Annotations, gone)
	}
	if len(n.Annotations) > 0 {
		maps.Copy(out.Annotations, n.Annotations)
		out.Annotations[managedAnnotations] = strings.Join(slices.Sorted(maps.Keys(n.Annotations)), ",")
	}
	out.Annotations[attachDetach] = "true"
	out.Annotations[managedLabels] = strings.Join(slices.Sorted(maps.Keys(labels)), ",")
	ids := make([]string, len(n.Taints))
	for i, t := range n.Taints {
		ids[i] = taintID(t)
	}
	slices.Sort(ids)
	out.Annotations[managedTaints] = strings.Join(ids, ",")
	if n.Anew {
		n.markUnverified(out)
	}
	return out
}

// mergeTaints merges the wanted taints into the existing ones. It keeps their order, so that an
// order alone causes no write.
func (n Node) mergeTaints(have *corev1.Node) []corev1.Taint {
	ours := split(have.Annotations[managedTaints])
	wanted := map[string]corev1.Taint{}
	for _, t := range n.Taints {
		wanted[taintID(t)] = t
	}
	var out []corev1.Taint
	for _, t := range have.Spec.Taints {
		w, want := wanted[taintID(t)]
		switch {
		case want && w.Value == t.Value:
			out = append(out, t)
		case want:
			out = append(out, w)
		case slices.Contains(ours, taintID(t)):
			continue // set by drover earlier, no longer wanted
		default:
			out = append(out, t)
		}
		delete(wanted, taintID(t))
	}
	for _, id := range slices.Sorted(maps.Keys(wanted)) {
		out = append(out, wanted[id])
	}
	return out
}

func taintID(t corev1.Taint) string { return t.Key + ":" + string(t.Effect) }

func split(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}

// compareNodes lists the labels, annotations and taints that an apply would change. A wanted label that another client
// has already set still causes a difference, in the managedLabels annotation.
func compareNodes(have, want *corev1.Node) []string {
	var d differ
	d.maps("metadata.labels", anyMap(have.Labels), anyMap(want.Labels))
	d.maps("metadata.annotations", anyMap(have.Annotations), anyMap(want.Annotations))
	d.maps("spec.taints", taintMap(have.Spec.Taints), taintMap(want.Spec.Taints))
	return d.found
}

func anyMap(m map[string]string) map[string]any {
	out := make(map[string]any, len(m))
	for k, v := range m {
		out[k] = v
	}
	return out
}

func taintMap(taints []corev1.Taint) map[string]any {
	out := make(map[string]any, len(taints))
	for _, t := range taints {
		out[taintID(t)] = t.Value
	}
	return out
}

// mergeKeys returns the merge patch that turns one map into another. nil removes a key.
func mergeKeys(have, want map[string]string) map[string]any {
	out := map[string]any{}
	for k := range have {
		if _, keep := want[k]; !keep {
			out[k] = nil
		}
	}
	for k, v := range want {
		if have[k] != v {
			out[k] = v
		} else if _, there := have[k]; !there {
			out[k] = v
		}
	}
	return out
}
