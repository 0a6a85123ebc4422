package kube

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ControllerManager finds out whether a kube-controller-manager works. Without one, an evicted pod stays in its
// Services after it has ended, and nothing replaces it. None works for 15 seconds or more after the leader was
// restarted. The zero value is ready to use, for one wait.
type ControllerManager struct {
	// Node names a node that is about to be drained, if any. While it is cordoned, it must have the taint for that.
	Node string

	firstLease string // the first resourceVersion of the leader's Lease that was seen
	works      bool
}

// controllersStart is how long a controller manager is taken to need from its election until its controllers work,
// if no taint shows it.
const controllersStart = 10 * time.Second

// Works returns a *NotReadyError until the leader has renewed its Lease since the first call, which it does every two
// seconds, and has had time to read the cluster. From then on it returns nil.
func (m *ControllerManager) Works(ctx context.Context, c *Client) error {
	if m.works {
		return nil
	}
	lease, err := c.typed.CoordinationV1().Leases(metav1.NamespaceSystem).Get(ctx, "kube-controller-manager", metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		lease = nil
	} else if err != nil {
		return fmt.Errorf("read the Lease of kube-controller-manager: %w", err)
	}
	node := &corev1.Node{}
	if m.Node != "" {
		if node, err = c.typed.CoreV1().Nodes().Get(ctx, m.Node, metav1.GetOptions{}); apierrors.IsNotFound(err) {
			node = &corev1.Node{}
		} else if err != nil {
			return fmt.Errorf("get Node %s: %w", m.Node, err)
		}
	}
	if why := m.doubt(lease, node); why != "" {
		return notReady([]string{why})
	}
	m.works = true
	return nil
}

// doubt returns why no controller manager is known to work, or "". lease may be nil.
func (m *ControllerManager) doubt(lease *coordinationv1.Lease, node *corev1.Node) string {
	if lease != nil {
		m.firstLease = cmp.Or(m.firstLease, lease.ResourceVersion)
	}
	var tainted time.Time // by the clock of the controller manager, like the times of the Lease
	if i := slices.IndexFunc(node.Spec.Taints, isCordonTaint); i >= 0 {
		tainted = cmp.Or(node.Spec.Taints[i].TimeAdded, &metav1.Time{}).Time
	} else if node.Spec.Unschedulable {
		return "no kube-controller-manager has noticed yet that " + node.Name + " is cordoned"
	}
	if lease == nil && m.Node == "" {
		return "there is no Lease kube-system/kube-controller-manager"
	} else if lease == nil { // leader election is off, and the taint has to do
		return ""
	}
	elected, renewed := lease.Spec.AcquireTime, lease.Spec.RenewTime
	switch {
	case lease.ResourceVersion == m.firstLease || elected == nil || renewed == nil:
		return "the Lease kube-system/kube-controller-manager has not been renewed yet"
	case tainted.Before(elected.Time) && renewed.Sub(elected.Time) < controllersStart: // an older taint is a former leader's
		return "kube-controller-manager has only just been elected"
	}
	return ""
}
