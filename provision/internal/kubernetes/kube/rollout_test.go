package kube

import (
	"maps"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestRolledOutOfARealServer(t *testing.T) {
	c := admin(t)
	namespace(t, c, "rollout")
	obj := object(t, strings.ReplaceAll(deployment, "%NS%", "rollout"))
	key := KeyOf(obj)
	wantNotReady(t, c.RolledOut(t.Context(), nil, nil, key), "Deployment rollout/dns is absent")
	if err := c.Apply(t.Context(), obj); err != nil {
		t.Fatal(err)
	}
	wantNotReady(t, c.RolledOut(t.Context(), nil, nil, key), "Deployment rollout/dns has not been processed by its controller yet")
	deployments := c.typed.AppsV1().Deployments("rollout")
	d, err := deployments.Get(t.Context(), "dns", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	d.Status = appsv1.DeploymentStatus{ObservedGeneration: d.Generation, Replicas: 2, UpdatedReplicas: 2, ReadyReplicas: 2, AvailableReplicas: 2}
	if _, err := deployments.UpdateStatus(t.Context(), d, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	wantNotReady(t, c.RolledOut(t.Context(), nil, nil, key))
}

func TestRolloutInWords(t *testing.T) {
	two := int32(2)
	for want, s := range map[string]appsv1.DeploymentStatus{
		"has not been processed by its controller yet": {ObservedGeneration: 1, UpdatedReplicas: 2, AvailableReplicas: 2},
		"has 1 of 2 updated pods":                      {ObservedGeneration: 2, Replicas: 2, UpdatedReplicas: 1, AvailableReplicas: 2},
		"still has 1 old pods":                         {ObservedGeneration: 2, Replicas: 3, UpdatedReplicas: 2, AvailableReplicas: 2},
		"has 1 of 2 pods available":                    {ObservedGeneration: 2, Replicas: 2, UpdatedReplicas: 2, AvailableReplicas: 1},
		"":                                             {ObservedGeneration: 2, Replicas: 2, UpdatedReplicas: 2, AvailableReplicas: 2},
	} {
		d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Generation: 2}, Spec: appsv1.DeploymentSpec{Replicas: &two}, Status: s}
		if got := deploymentTrouble(d, unreachablePods{}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for want, s := range map[string]appsv1.DaemonSetStatus{
		"has not been processed by its controller yet": {ObservedGeneration: 1},
		"has 1 of 3 updated pods":                      {ObservedGeneration: 2, DesiredNumberScheduled: 3, UpdatedNumberScheduled: 1, NumberAvailable: 3},
		"has 2 of 3 pods available":                    {ObservedGeneration: 2, DesiredNumberScheduled: 3, UpdatedNumberScheduled: 3, NumberAvailable: 2},
		"":                                             {ObservedGeneration: 2, DesiredNumberScheduled: 3, UpdatedNumberScheduled: 3, NumberAvailable: 3},
	} {
		d := &appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{Generation: 2}, Status: s}
		if got := daemonSetTrouble(d, unreachablePods{}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// Pods on nodes that are away are not waited for, and their outdated status does not count.
func TestRolloutWithoutNodesThatAreAway(t *testing.T) {
	two := int32(2)
	for name, c := range map[string]struct {
		available int32
		l         unreachablePods
		want      string
	}{
		"its pod is lost, and that was noticed":     {1, unreachablePods{nodes: 1, pods: 1}, ""},
		"its pod is lost, and that was not noticed": {2, unreachablePods{nodes: 1, pods: 1, available: 1}, ""},
		"the other is in trouble":                   {1, unreachablePods{nodes: 1, pods: 1, available: 1}, "has 0 of 1 pods available"},
		"it has no pod":                             {1, unreachablePods{nodes: 1}, "has 1 of 2 pods available"},
		"the second has no place without it":        {1, unreachablePods{nodes: 1, unschedulable: 1}, ""},
		"none has a place without it":               {0, unreachablePods{nodes: 1, unschedulable: 2}, "has 0 of 2 pods available"},
	} {
		d := &appsv1.Deployment{Spec: appsv1.DeploymentSpec{Replicas: &two},
			Status: appsv1.DeploymentStatus{Replicas: 2, UpdatedReplicas: 2, AvailableReplicas: c.available}}
		if got := deploymentTrouble(d, c.l); got != c.want {
			t.Errorf("a Deployment, %s: got %q, want %q", name, got, c.want)
		}
	}
	for name, c := range map[string]struct {
		available int32
		l         unreachablePods
		want      string
	}{
		"its pod is lost, and that was noticed":     {2, unreachablePods{nodes: 1, pods: 1}, ""},
		"its pod is lost, and that was not noticed": {3, unreachablePods{nodes: 1, pods: 1, available: 1}, ""},
		"another is in trouble":                     {2, unreachablePods{nodes: 1, pods: 1, available: 1}, "has 1 of 2 pods available"},
		"it never ran, and has no pod":              {2, unreachablePods{nodes: 1}, ""},
	} {
		d := &appsv1.DaemonSet{Status: appsv1.DaemonSetStatus{DesiredNumberScheduled: 3, UpdatedNumberScheduled: 2, NumberAvailable: c.available}}
		if got := daemonSetTrouble(d, c.l); got != c.want {
			t.Errorf("a DaemonSet, %s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestLostPodsOfARealServer(t *testing.T) {
	c := admin(t)
	namespace(t, c, "lost")
	applyNode(t, c, Node{Name: "lost-1"})
	pods := c.typed.CoreV1().Pods("lost")
	pod := func(name, node, app string, ready corev1.ConditionStatus) {
		t.Helper()
		p, err := pods.Create(t.Context(), &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"app": app}},
			Spec:       corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: "c", Image: "c"}}},
		}, metav1.CreateOptions{})
		if err != nil {
			t.Fatal(err)
		}
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}
		if node == "" {
			p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: ready, Reason: corev1.PodReasonUnschedulable}}
		}
		if _, err := pods.UpdateStatus(t.Context(), p, metav1.UpdateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	pod("a", "lost-1", "dns", corev1.ConditionTrue)
	pod("b", "lost-1", "dns", corev1.ConditionFalse)
	pod("c", "lost-2", "dns", corev1.ConditionTrue) // on a node that is not away
	pod("d", "lost-1", "other", corev1.ConditionTrue)
	pod("e", "", "dns", corev1.ConditionFalse)
	pod("f", "", "dns", corev1.ConditionUnknown) // the scheduler has not tried yet
	pod("replaced", "lost-1", "dns", corev1.ConditionTrue)
	long := int64(300)
	if err := pods.Delete(t.Context(), "replaced", metav1.DeleteOptions{GracePeriodSeconds: &long}); err != nil {
		t.Fatal(err)
	}
	of := &metav1.LabelSelector{MatchLabels: map[string]string{"app": "dns"}}
	got, err := c.podsOnUnreachable(t.Context(), Key{Kind: "DaemonSet", Namespace: "lost"}, of, []string{"lost-1", "never-was"})
	if want := (unreachablePods{nodes: 1, pods: 2, available: 1, unschedulable: 1}); err != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

// Neither a pod on a node that the inventory lacks holds a rollout up, nor one of others that has the same labels.
func TestRolloutCountsOwnPodsOnOwnHosts(t *testing.T) {
	c := admin(t)
	obj := halfRolledOut(t, c, "strangers")
	labels, _, _ := unstructured.NestedStringMap(obj.Object, "spec", "selector", "matchLabels")
	add := func(name, owner, node string) {
		pod := &corev1.Pod{Spec: corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: "c", Image: "c"}}}, ObjectMeta: metav1.ObjectMeta{
			Name: name, Labels: maps.Clone(labels),
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: owner + "-1", UID: "1", Controller: new(true)}},
		}}
		pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = "1"
		if _, err := c.typed.CoreV1().Pods("strangers").Create(t.Context(), pod, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	add("of-others", "cache", "stranger")
	wantNotReady(t, c.RolledOut(t.Context(), []string{"n1"}, nil, KeyOf(obj)), "Deployment strangers/dns has 1 of 2 pods available")
	add("own", "dns", "stranger")
	wantNotReady(t, c.RolledOut(t.Context(), []string{"n1"}, nil, KeyOf(obj)))
	if c.RolledOut(t.Context(), []string{"n1", "stranger"}, nil, KeyOf(obj)) == nil {
		t.Error("a pod on a host of the inventory is not waited for")
	}
}
