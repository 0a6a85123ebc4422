package kube

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// halfRolledOut makes a Deployment in a namespace of its own, with one of its two pods available.
func halfRolledOut(t *testing.T, c *Client, ns string) *unstructured.Unstructured {
	t.Helper()
	namespace(t, c, ns)
	obj := object(t, strings.ReplaceAll(deployment, "%NS%", ns))
	if err := c.Apply(t.Context(), obj); err != nil {
		t.Fatal(err)
	}
	deployments := c.typed.AppsV1().Deployments(ns)
	d, err := deployments.Get(t.Context(), "dns", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	d.Status = appsv1.DeploymentStatus{ObservedGeneration: d.Generation, Replicas: 2, UpdatedReplicas: 2, ReadyReplicas: 1, AvailableReplicas: 1}
	if _, err := deployments.UpdateStatus(t.Context(), d, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	return obj
}

// The error of a blocked rollout names the pod that blocks it, and its pods that are not ready can
// be listed.
func TestTroubled(t *testing.T) {
	c := admin(t)
	obj := halfRolledOut(t, c, "trouble")
	const rollout = "Deployment trouble/dns has 1 of 2 pods available"
	wantNotReady(t, c.RolledOut(t.Context(), nil, nil, KeyOf(obj)), rollout)

	label := func(p *corev1.Pod) {
		t.Helper()
		p.Labels = map[string]string{"app": "dns"}
		if _, err := c.typed.CoreV1().Pods("trouble").Update(t.Context(), p, metav1.UpdateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	label(pod(t, c, "trouble", "well", isReady))
	pod(t, c, "trouble", "others", noImage)
	making := noImage.DeepCopy()
	making.ContainerStatuses[0].State.Waiting.Reason = "ContainerCreating"
	label(pod(t, c, "trouble", "making", *making))
	wantNotReady(t, c.RolledOut(t.Context(), nil, nil, KeyOf(obj)), rollout)
	label(pod(t, c, "trouble", "stuck", noImage))
	wantNotReady(t, c.RolledOut(t.Context(), nil, nil, KeyOf(obj)), rollout+": pod trouble/stuck is not Ready: container c ImagePullBackOff: no such image")

	got, err := c.UnreadyPods(t.Context(), "", KeyOf(obj))
	want := []UnreadyPod{
		{"trouble", "making", "", "is not Ready: container c ContainerCreating: no such image", ""},
		{"trouble", "stuck", "", "is not Ready: container c ImagePullBackOff: no such image", ""},
	}
	if d := cmp.Diff(want, got); d != "" || err != nil {
		t.Errorf("%v, -want +got:\n%s", err, d)
	}
	if got, err := c.UnreadyPods(t.Context(), "elsewhere", KeyOf(obj)); len(got) > 0 || err != nil {
		t.Errorf("%v, %v", got, err)
	}
	gone := KeyOf(obj)
	gone.Name = "gone"
	if _, err := c.UnreadyPods(t.Context(), "", gone); err == nil || !strings.Contains(err.Error(), "get Deployment trouble/gone") {
		t.Errorf("%v", err)
	}
}

// Few pods that take long are named with their nodes and the output of their readiness probes.
func TestRolloutNamesPodsThatAreNotReady(t *testing.T) {
	c := admin(t)
	obj := halfRolledOut(t, c, "unready")
	add := func(name string, unready time.Duration) {
		t.Helper()
		p, err := c.typed.CoreV1().Pods("unready").Create(t.Context(), &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"app": "dns"}},
			Spec:       corev1.PodSpec{NodeName: "kube-node-2", Containers: []corev1.Container{{Name: "c", Image: "i"}}},
		}, metav1.CreateOptions{})
		if err != nil {
			t.Fatal(err)
		}
		p.Status = corev1.PodStatus{Phase: corev1.PodRunning,
			Conditions:        []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(time.Now().Add(-unready))}},
			ContainerStatuses: []corev1.ContainerStatus{{Name: "c", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}},
		}
		if p, err = c.typed.CoreV1().Pods("unready").UpdateStatus(t.Context(), p, metav1.UpdateOptions{}); err != nil {
			t.Fatal(err)
		}
		e := &corev1.Event{ObjectMeta: metav1.ObjectMeta{Name: name}, Type: "Warning", Reason: "Unhealthy", LastTimestamp: metav1.Now(),
			Message:        "Readiness probe failed: 12:00:00 [INFO] peers = 0\nBIRD is not ready: BGP not established with 10.92.0.5\n",
			InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: "unready", Name: name, UID: p.UID}}
		if _, err := c.typed.CoreV1().Events("unready").Create(t.Context(), e, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	const rollout = "Deployment unready/dns has 1 of 2 pods available"
	add("new", 0)
	wantNotReady(t, c.RolledOut(t.Context(), nil, nil, KeyOf(obj)), rollout)
	add("old", time.Minute)
	old := ": pod unready/old on kube-node-2 is not Ready: container c is running, but its readiness probe fails: BIRD is not ready: BGP not established with 10.92.0.5"
	wantNotReady(t, c.RolledOut(t.Context(), nil, nil, KeyOf(obj)), rollout+old)
	add("another", time.Minute)
	add("one-too-many", time.Minute) // too many to name: they may still start
	wantNotReady(t, c.RolledOut(t.Context(), nil, nil, KeyOf(obj)), rollout)
}

// The log is that of the failing container's last run. Without a node the log cannot be read; a
// container that never ran has none.
func TestLastWords(t *testing.T) {
	c := admin(t)
	namespace(t, c, "words")
	ended := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1}}
	crashed := corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{Name: "c",
		State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}, LastTerminationState: ended}}}
	pod(t, c, "words", "pulling", noImage)
	pod(t, c, "words", "crashed", crashed)
	lost := pod(t, c, "words", "lost", crashed)
	err := c.typed.CoreV1().Pods("words").Bind(t.Context(), &corev1.Binding{ObjectMeta: lost.ObjectMeta, Target: corev1.ObjectReference{Kind: "Node", Name: "gone"}}, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	const crash = "it is not Ready: container c CrashLoopBackOff, last ended with exit code 1"
	for name, want := range map[string][]string{
		"pulling": {"it is not Ready: container c ImagePullBackOff: no such image"},
		"crashed": {crash, "the end of the log of container c:", "  (empty)"},
		"lost":    {crash, `cannot read the log of container c: the server could not find the requested resource (get pods lost)`},
	} {
		got, err := c.Evidence(t.Context(), "words", name)
		if d := cmp.Diff(want, got); err != nil || d != "" {
			t.Errorf("%s: %v, -want +got:\n%s", name, err, d)
		}
	}
}

// The container whose log tells more is the one that fails, if it has a log.
func TestFailedContainer(t *testing.T) {
	waiting := func(why string) corev1.ContainerState {
		return corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: why}}
	}
	ended := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1}}
	main := corev1.ContainerStatus{Name: "main", State: waiting("PodInitializing")}
	for want, init := range map[string]corev1.ContainerStatus{
		"":     {Name: "init", State: waiting("ImagePullBackOff")},
		"init": {Name: "init", State: waiting("CrashLoopBackOff"), LastTerminationState: ended},
	} {
		status := corev1.PodStatus{InitContainerStatuses: []corev1.ContainerStatus{init}, ContainerStatuses: []corev1.ContainerStatus{main}}
		if got, found := failedContainer(&corev1.Pod{Status: status}); got.Name != want || found != (want != "") {
			t.Errorf("got %q, want %q", got.Name, want)
		}
	}
}
