package kube

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// NodeState summarizes a Node object: its identity, its health, and whether it is in service. A node is out of service
// if it is cordoned and excluded, that is, labeled so that Calico stops announcing Service addresses from it.
type NodeState struct {
	Name             string
	UID              string
	Machine          string     // machine-id, as reported by its kubelet
	Trouble          string     // why it is not Ready; empty if it is
	KubeletAlive     bool       // its kubelet reports its status, Ready or not
	Cordoned         bool       // spec.unschedulable is set
	CordonedFor      Purpose    // why drover cordoned it; empty if the operator asked for that, or another client did it
	MembersDrained   bool       // it is cordoned, and drover wants its members on the BIG-IPs drained
	ExcludedToRemove bool       // drover excluded it in order to remove it
	Excluded         bool       // it has the label exclude-from-external-load-balancers, from any client
	ExcludedByOthers bool       // that label is "true", as Calico requires, and not drover's own exclusion
	Kubelet          string     // version of its kubelet
	Address          netip.Addr // its InternalIP; invalid until its kubelet has reported
	Master           bool       // it has the control-plane label
	Finalizers       string     // the Node's finalizers, separated by commas
}

// Exists reports whether there is such a Node.
func (n NodeState) Exists() bool { return n.Name != "" }

// IsElsewhere reports whether the Node exists and its kubelet has reported another address than at.
func (n NodeState) IsElsewhere(at netip.Addr) bool {
	return n.UID != "" && n.Address.IsValid() && n.Address != at
}

// NodeState returns the state of one node. A node that does not exist is reported as out of service:
// cordoned and excluded.
func (c *Client) NodeState(ctx context.Context, name string) (NodeState, error) {
	n, err := c.typed.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return NodeState{Cordoned: true, Excluded: true}, nil
	case err != nil:
		return NodeState{}, fmt.Errorf("get Node %s: %w", name, err)
	}
	return NodeStateOf(n), nil
}

// NodeStates returns the states of all nodes, sorted by name.
func (c *Client) NodeStates(ctx context.Context) ([]NodeState, error) {
	nodes, err := c.Nodes(ctx)
	return nodes.States(), err
}

// States returns the states of the nodes, sorted by name.
func (n Nodes) States() []NodeState {
	var out []NodeState
	for _, name := range slices.Sorted(maps.Keys(n)) {
		out = append(out, NodeStateOf(n[name]))
	}
	return out
}

// Pressures returns, by node, the conditions under which its kubelet evicts pods, such as "DiskPressure".
func (n Nodes) Pressures() map[string][]string {
	kinds := []corev1.NodeConditionType{corev1.NodeDiskPressure, corev1.NodeMemoryPressure, corev1.NodePIDPressure}
	out := map[string][]string{}
	for name, node := range n {
		for _, c := range node.Status.Conditions {
			if c.Status == corev1.ConditionTrue && slices.Contains(kinds, c.Type) {
				out[name] = append(out[name], string(c.Type))
			}
		}
	}
	return out
}

// NodeStateOf summarizes a Node. drover also excludes a new node until a test pod on it has been reached
// (unverifiedAnnotation). That exclusion counts as ExcludedToRemove only if the node is cordoned too.
func NodeStateOf(n *corev1.Node) NodeState {
	_, master := n.Labels["node-role.kubernetes.io/control-plane"]
	return NodeState{
		Name:             n.Name,
		UID:              string(n.UID),
		Machine:          n.Status.NodeInfo.MachineID,
		Trouble:          nodeTrouble(n),
		KubeletAlive:     kubeletAlive(n),
		Cordoned:         n.Spec.Unschedulable,
		CordonedFor:      cordonedFor(n),
		MembersDrained:   cordonedBy(n, drainManager),
		ExcludedToRemove: n.Annotations[excludedAnnotation] != "" && (n.Annotations[unverifiedAnnotation] == "" || n.Spec.Unschedulable),
		Excluded:         n.Labels[corev1.LabelNodeExcludeBalancers] != "", // any value counts, as in Kubernetes
		ExcludedByOthers: n.Labels[corev1.LabelNodeExcludeBalancers] == "true" && n.Annotations[excludedAnnotation] == "",
		Kubelet:          n.Status.NodeInfo.KubeletVersion,
		Address:          internalIP(n),
		Master:           master,
		Finalizers:       strings.Join(n.Finalizers, ", "),
	}
}

func internalIP(n *corev1.Node) netip.Addr {
	for _, a := range n.Status.Addresses {
		if ip, err := netip.ParseAddr(a.Address); err == nil && a.Type == corev1.NodeInternalIP {
			return ip.Unmap()
		}
	}
	return netip.Addr{}
}
