package loadbalancer

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// newPod returns a pod whose containers are ready, at its gate.
func newPod(service, n string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "shop", Name: service + "-" + n, UID: types.UID(service + "-" + n), Labels: map[string]string{"app": service, lbconfig.NamespaceLabel: "true"},
		},
		Spec: corev1.PodSpec{
			Containers: []corev1.Container{{Name: "main", Image: "main"}}, ReadinessGates: []corev1.PodReadinessGate{{ConditionType: lbconfig.ReadinessGate}},
		},
		Status: corev1.PodStatus{Conditions: []corev1.PodCondition{
			{Type: corev1.ContainersReady, Status: corev1.ConditionTrue}, {Type: corev1.PodReady, Status: corev1.ConditionFalse, Reason: "ReadinessGatesNotReady"},
		}},
	}
}

func (w *world) opened(name string) bool {
	return !slimPod(must(w.admin.CoreV1().Pods("shop").Get(w.t.Context(), name, metav1.GetOptions{}))).closed
}

func (w *world) awaitOpen(name string) {
	w.t.Helper()
	w.eventually("the gate of "+name, func() bool { return w.opened(name) })
}

func setHealth(d *bigiptest.Device, up bool) {
	for _, pool := range d.Config().Pools {
		for _, m := range pool.Members {
			d.SetHealth(pool.Name, m.Name, up)
		}
	}
}

func TestGateOpensWhenUpOnAllDevices(t *testing.T) {
	w := newWorld(t, 2)
	w.bigips = w.bigips[:1]
	w.config.Devices[1].Units[0] = w.unit(bigiptest.Options{})
	w.start().expose("web")
	w.awaitAddresses("web", "192.0.0.1 192.0.1.1")
	w.endpoints("web", "2")
	w.awaitServed(1, "192.0.1.1:80>2")
	setHealth(w.bigips[1], true)
	w.rounds()
	put(w, w.admin.CoreV1().Pods("shop"), newPod("web", "1"))
	w.endpoints("web", "1 unready", "2")
	w.awaitServed(0, "192.0.0.1:80>1,2")
	w.awaitServed(1, "192.0.1.1:80>1,2")
	for _, pool := range w.bigips[1].Config().Pools {
		w.bigips[1].SetHealth(pool.Name, pool.Members[0].Name, false)
	}
	w.awaitText("Event web MembersDown: f5-1 sends no clients of port 80/TCP to 10.0.0.1:8080")
	w.awaitText("Event web-1 WaitingForBIGIP: the pod is not ready, because it is not up yet for Service web on f5-1.")
	w.equal("open", w.opened("web-1"), false)
	setHealth(w.bigips[1], true)
	w.awaitOpen("web-1")
	w.rounds() // the pod stays a member until its kubelet and its slice have followed
	w.equal("members", w.served(0), "192.0.0.1:80>1,2")
}

func TestGateHoldsWhileADeviceIsAway(t *testing.T) {
	w := newWorld(t, 1).start()
	w.expose("web")
	w.awaitAddresses("web", "192.0.0.1")
	w.stop()
	w.bigips[0].SetPhase(bigiptest.Away)
	put(w, w.admin.CoreV1().Pods("shop"), newPod("web", "1"))
	w.endpoints("web", "1 unready")
	w.lead()
	w.awaitText("Event web-1 WaitingForBIGIP")

	// No clients come from the device to the pods of no Service, of another kind of Service, or of one without an address.
	w.expose("inner", func(s *corev1.Service) { s.Spec.Type = corev1.ServiceTypeClusterIP })
	w.expose("new")
	for _, service := range []string{"job", "inner", "new"} {
		put(w, w.admin.CoreV1().Pods("shop"), newPod(service, "2"))
		w.awaitOpen(service + "-2")
	}
	w.equal("open", w.opened("web-1"), false)
	w.patch("web", deleting)
	w.awaitOpen("web-1")
}

func TestPodsThatAreFit(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*corev1.Pod)
		fit  bool
	}{
		"at the gate":       {func(*corev1.Pod) {}, true},
		"failing its probe": {func(p *corev1.Pod) { p.Status.Conditions[1].Reason = "ContainersNotReady" }, false},
		"on a dead node":    {func(p *corev1.Pod) { p.Status.Conditions[1].Reason = "" }, false},
		"deleted":           {func(p *corev1.Pod) { p.DeletionTimestamp = new(metav1.Now()) }, false},
		"at another gate": {func(p *corev1.Pod) {
			p.Spec.ReadinessGates = append(p.Spec.ReadinessGates, corev1.PodReadinessGate{ConditionType: "other"})
		}, false},
	} {
		p := newPod("web", "1")
		if c.edit(p); slimPod(p).fit != c.fit {
			t.Errorf("a pod %s: fit is %t", name, !c.fit)
		}
	}
}
