package kube

import (
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestControllerManagerWorks(t *testing.T) {
	elected := time.Now()
	lease := func(version string, led time.Duration) *coordinationv1.Lease {
		return &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{ResourceVersion: version}, Spec: coordinationv1.LeaseSpec{
			AcquireTime: &metav1.MicroTime{Time: elected}, RenewTime: &metav1.MicroTime{Time: elected.Add(led)},
		}}
	}
	tainted := func(after time.Duration) corev1.NodeSpec {
		return corev1.NodeSpec{Unschedulable: true, Taints: []corev1.Taint{{Key: corev1.TaintNodeUnschedulable, TimeAdded: &metav1.Time{Time: elected.Add(after)}}}}
	}
	untainted := corev1.NodeSpec{Unschedulable: true}
	for name, c := range map[string]struct {
		lease *coordinationv1.Lease // at the second look; the first saw version 1
		node  corev1.NodeSpec
		doubt string
	}{
		"it has led for long":                  {lease("2", time.Hour), corev1.NodeSpec{}, ""},
		"it has just been elected":             {lease("2", 2*time.Second), corev1.NodeSpec{}, "just been elected"},
		"a new leader has tainted the node":    {lease("2", 2*time.Second), tainted(time.Second), ""},
		"a former leader has tainted the node": {lease("2", 2*time.Second), tainted(-time.Hour), "just been elected"},
		"it has tainted the node, and stopped": {lease("1", time.Hour), tainted(time.Minute), "not been renewed"},
		"it leads, and does nothing":           {lease("2", time.Hour), untainted, "has noticed"},
		"no election":                          {nil, tainted(0), ""},
		"no Lease, and no node to taint":       {nil, corev1.NodeSpec{}, "no Lease"},
		"no election, and none runs":           {nil, untainted, "has noticed"},
	} {
		var m ControllerManager
		if c.node.Unschedulable {
			m.Node = "drained"
		}
		if first := m.doubt(lease("1", time.Hour), &corev1.Node{Spec: c.node}); first == "" {
			t.Errorf("%s: one look at the Lease was enough", name)
		}
		if got := m.doubt(c.lease, &corev1.Node{Spec: c.node}); !strings.Contains(got, c.doubt) || (got == "") != (c.doubt == "") {
			t.Errorf("%s: the doubt is %q, want %q", name, got, c.doubt)
		}
	}
}
