package kube

import (
	"context"
	"fmt"
	"slices"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Heartbeat is what the API knows about the heartbeats of a node's kubelet.
type Heartbeat struct {
	Exists bool // the Node exists
	// Silent means that the Ready condition is Unknown. A kubelet that reports that it is not Ready
	// is alive.
	Silent bool
	// Last identifies the last heartbeat: while it does not change, none has arrived. It contains
	// timestamps of other hosts' clocks, so only compare it for equality.
	Last string
	// Renewed is like Last, but of the Lease alone, which only the kubelet writes.
	Renewed string
}

// Heartbeat returns the last heartbeat of a node's kubelet.
func (c *Client) Heartbeat(ctx context.Context, name string) (Heartbeat, error) {
	n, err := c.typed.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return Heartbeat{}, nil
	}
	if err != nil {
		return Heartbeat{}, fmt.Errorf("get Node %s: %w", name, err)
	}
	h := Heartbeat{Exists: true, Silent: kubeletSilent(n), Last: string(n.UID)}
	for _, c := range n.Status.Conditions {
		if c.Type == corev1.NodeReady {
			h.Last += " ready " + c.LastTransitionTime.UTC().String() + " " + c.LastHeartbeatTime.UTC().String()
		}
	}
	// The lease is renewed before the Ready condition changes back from Unknown.
	lease, err := c.typed.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return h, nil
	case err != nil:
		return Heartbeat{}, fmt.Errorf("get the lease of node %s: %w", name, err)
	case lease.Spec.RenewTime != nil:
		h.Renewed = lease.Spec.RenewTime.UTC().String()
		h.Last += " lease " + h.Renewed
	}
	return h, nil
}

// LeaseVersions returns the resource version of each node's lease. It changes when the kubelet renews
// the lease.
func (c *Client) LeaseVersions(ctx context.Context) (map[string]string, error) {
	leases, err := listAll[coordinationv1.Lease](ctx, metav1.ListOptions{}, c.typed.CoordinationV1().Leases(corev1.NamespaceNodeLease).List)
	if err != nil {
		return nil, fmt.Errorf("list the leases of nodes: %w", err)
	}
	versions := map[string]string{}
	for _, l := range leases {
		versions[l.Name] = l.ResourceVersion
	}
	return versions, nil
}

// readyIs reports whether a node has a Ready condition whose status satisfies the given predicate.
func readyIs(n *corev1.Node, so func(corev1.ConditionStatus) bool) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool { return c.Type == corev1.NodeReady && so(c.Status) })
}

// kubeletSilent reports whether a node's Ready condition is Unknown.
func kubeletSilent(n *corev1.Node) bool {
	return readyIs(n, func(s corev1.ConditionStatus) bool { return s == corev1.ConditionUnknown })
}

// kubeletAlive reports whether a node's kubelet reports its status, Ready or not.
func kubeletAlive(n *corev1.Node) bool {
	return readyIs(n, func(s corev1.ConditionStatus) bool { return s == corev1.ConditionTrue || s == corev1.ConditionFalse })
}
