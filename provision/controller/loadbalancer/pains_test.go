package loadbalancer

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	clienttesting "k8s.io/client-go/testing"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// These tests are named after what the users of other controllers for BIG-IPs have reported.

const web = "192.0.0.1:80>1,2"

// serving starts the loop, and waits until the Service web has two members.
func (w *world) serving() *world {
	w.t.Helper()
	w.endpoints("web", "1", "2")
	w.expose("web")
	w.start().awaitServed(0, web)
	w.awaitAddresses("web", "192.0.0.1")
	return w
}

// refuse makes requests of the loop fail while the result is true, and counts those. Call it before the loop runs.
func (w *world) refuse(verb, resource string) (on *atomic.Bool, count *atomic.Int32) {
	on, count = new(atomic.Bool), new(atomic.Int32)
	w.fake.PrependReactor(verb, resource, func(clienttesting.Action) (bool, runtime.Object, error) {
		if !on.Load() {
			return false, nil, nil
		}
		count.Add(1)
		return true, nil, apierrors.NewUnauthorized("the certificate has expired")
	})
	return on, count
}

// mislead returns a watch that is the only source of the loop's cache after its first list.
func (w *world) mislead(resource string) *watch.RaceFreeFakeWatcher {
	events := watch.NewRaceFreeFake()
	w.fake.PrependWatchReactor(resource, clienttesting.DefaultWatchReactor(events, nil))
	return events
}

func TestPainRestartWipesPartition(t *testing.T) {
	w := newWorld(t, 1).serving()
	w.stop()
	before := w.changes()
	// The Services are known long before their pods.
	failing, count := w.refuse("list", "endpointslices")
	failing.Store(true)
	requests := w.bigips[0].Requests()
	w.lead()
	w.eventually("a second attempt", func() bool { return count.Load() >= 2 })
	w.equal("requests before the caches are complete", w.bigips[0].Requests()-requests, 0)
	failing.Store(false)
	w.rounds()
	w.equal("writes", w.changes(), before)
}

func TestPainRestartReassignsAddresses(t *testing.T) {
	w := newWorld(t, 1).serving()
	w.expose("second")
	w.awaitAddresses("second", "192.0.0.2")
	w.expose("third")
	w.awaitAddresses("third", "192.0.0.3")
	w.stop()

	// A Service has gone unseen, and the last leader did not get to the status of another.
	if err := w.admin.CoreV1().Services("shop").Delete(t.Context(), "web", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	w.patch("third", `{"status": null}`)
	w.lead()
	w.awaitServed(0, "192.0.0.2:80> 192.0.0.3:80>")
	w.awaitAddresses("third", "192.0.0.3")
	w.stop()

	// The device has lost everything.
	w.replace(bigiptest.Options{})
	w.expose("first")
	w.endpoints("third", "3")
	w.start().awaitServed(0, "192.0.0.1:80> 192.0.0.2:80> 192.0.0.3:80>3")
	w.awaitAddresses("first", "192.0.0.1")
}

func TestPainEmptyPoolsOnAPIError(t *testing.T) {
	w := newWorld(t, 1)
	events := w.mislead("endpointslices")
	failing, _ := w.refuse("list", "endpointslices")
	before := w.serving().changes()
	failing.Store(true)
	events.Delete(newSlice("web"))
	w.awaitText("the members stay, because the EndpointSlices cannot be read")
	failing.Store(false)
	w.rounds()
	w.equal("writes", w.changes(), before)
	w.endpoints("web") // now it is true
	w.awaitServed(0, "192.0.0.1:80>")
}

func TestPainVirtualServerDeletedOnExpiredCredentials(t *testing.T) {
	w := newWorld(t, 1).serving()
	w.stop()
	before, svc := w.changes(), w.service("web")
	events := w.mislead("services")
	failing, _ := w.refuse("get", "services")
	w.lead()
	w.rounds()
	failing.Store(true)
	events.Delete(svc)
	w.awaitText("the Service cannot be read: the certificate has expired")
	failing.Store(false)
	w.rounds()
	w.equal("writes", w.changes(), before)
}

func TestPainMembersNotAddedAgainAfterReadinessFlap(t *testing.T) {
	w := newWorld(t, 1)
	w.replace(bigiptest.Options{AssumeUp: true, Stats: func(string, string) bigiptest.Stats { return bigiptest.Stats{Connections: 1} }})
	w.timing.reload *= 1e5 // only the watch brings the changes
	w.serving()
	for range 2 {
		w.endpoints("web", "1 unready", "2")
		w.awaitServed(0, "192.0.0.1:80>-1,2")
		w.endpoints("web", "1", "2")
		w.awaitServed(0, web)
	}
}

func TestPainStaleMembersUntilRestart(t *testing.T) {
	w := newWorld(t, 1).serving()
	w.rounds()
	for _, pool := range w.bigips[0].Config().Pools {
		path := strings.ReplaceAll(pool.Name, "/", "~") + "/members/" + strings.ReplaceAll(pool.Members[0].Name, "/", "~")
		must(w.bigips[0].Do("DELETE", "ltm/pool/"+path, ""))
	}
	w.awaitText("Event web Repaired: f5-0 had lost or changed a part of the Service: add member 10.0.0.1:8080")
	w.awaitServed(0, web)
}

func TestPainAllMembersDeletedOnOnePodRestart(t *testing.T) {
	w := newWorld(t, 1).serving()
	before := len(w.changes())
	w.endpoints("web", "1", "2 stopped", "3")
	w.awaitServed(0, "192.0.0.1:80>1,-2,3")
	w.endpoints("web", "1", "3")
	w.awaitServed(0, "192.0.0.1:80>1,3")
	for _, write := range w.changes()[before:] {
		if text := write.Path + write.Body; !strings.Contains(text, "10.0.0.2") && !strings.Contains(text, "10.0.0.3") || strings.Contains(text, "10.0.0.1") {
			t.Errorf("%s %s concerns more than the two pods", write, write.Body)
		}
	}
}

func TestPainOneBadObjectBlocksAllUpdates(t *testing.T) {
	w := newWorld(t, 1).serving()
	w.bigips[0].Refuse("wrong")
	w.expose("wrong")
	w.awaitText("Event wrong NotInStep: f5-0 does not follow the Service")
	w.endpoints("web", "1", "2", "3")
	w.awaitServed(0, web+",3")
	w.equal("status", w.addresses("wrong"), "")
	w.bigips[0].Refuse()
	w.awaitAddresses("wrong", "192.0.0.2")
}

func TestPainTwoControllersFight(t *testing.T) {
	w := newWorld(t, 1).serving()
	other := newWorld(t, 0)
	other.config.ClusterID, other.config.Devices = "two", w.config.Devices
	other.endpoints("web", "7")
	other.expose("web")
	other.start().awaitAddresses("web", "192.0.0.2")
	w.awaitServed(0, web+" 192.0.0.2:80>7")
	before := w.changes()
	w.rounds()
	other.rounds()
	w.equal("writes", w.changes(), before)
}

func TestPainTokenLostWhenDaemonsRestart(t *testing.T) {
	w := newWorld(t, 1).serving()
	before := w.changes()
	for _, phase := range bigiptest.RestartPhases() {
		w.bigips[0].SetPhase(phase)
		requests := w.bigips[0].Requests()
		w.eventually("requests", func() bool { return w.bigips[0].Requests() > requests+5 })
	}
	w.bigips[0].SetPhase(bigiptest.Running)
	w.bigips[0].ExpireTokens()
	w.rounds()
	w.equal("writes", w.changes(), before)
	w.equal("status", w.addresses("web"), "192.0.0.1")
	w.equal("tokens", w.bigips[0].Tokens("drover"), 1)
}

func TestPainTaintedNodesKept(t *testing.T) {
	w := newWorld(t, 1)
	w.config.Members, w.timing.reload = lbconfig.Nodes, time.Hour // only the watch brings the changes
	taint := func(n, key string, effect corev1.TaintEffect) {
		node := newNode(n)
		node.Spec.Taints = []corev1.Taint{{Key: key, Effect: effect}}
		put(w, w.admin.CoreV1().Nodes(), node)
	}
	for _, n := range []string{"1", "2", "3"} { // a taint that reserves a node says nothing about its health
		taint(n, "example.com/ingress", corev1.TaintEffectNoExecute)
	}
	w.start().expose("web", func(s *corev1.Service) { s.Spec.Ports[0].NodePort = 30080 })
	w.awaitServed(0, "192.0.0.1:80>10.9.0.1:30080,10.9.0.2:30080,10.9.0.3:30080")
	taint("1", "ToBeDeletedByClusterAutoscaler", corev1.TaintEffectNoSchedule)
	taint("2", corev1.TaintNodeOutOfService, corev1.TaintEffectNoExecute)
	w.awaitServed(0, "192.0.0.1:80>-10.9.0.1:30080,-10.9.0.2:30080,10.9.0.3:30080")
}

func TestPainUnreadyPodsGetTraffic(t *testing.T) {
	w := newWorld(t, 1).serving()
	w.endpoints("web", "1", "2", "3 unready", "4")
	w.awaitServed(0, web+",4")
	w.endpoints("web", "3 unready") // not even as the last one
	w.awaitServed(0, "192.0.0.1:80>")
}

func TestPainAddressWithdrawnDuringRollout(t *testing.T) {
	w := newWorld(t, 1).serving()
	w.rounds()
	before := len(w.changes())
	for _, step := range []struct{ pods, members string }{{"1 stopped,2 stopped", "-1,-2"}, {"3 unready", ""}, {"3", "3"}} {
		w.endpoints("web", strings.Split(step.pods, ",")...)
		w.awaitServed(0, "192.0.0.1:80>"+step.members)
		w.rounds()
		w.equal("status", w.addresses("web"), "192.0.0.1")
	}
	for _, write := range w.changes()[before:] {
		if !strings.Contains(write.Path, "/members") && !strings.HasPrefix(write.Path, "ltm/node/") {
			t.Errorf("%s concerns more than members", write)
		}
	}
}

func TestPainOneServiceFlapsTheOthers(t *testing.T) {
	w := newWorld(t, 1).serving()
	before := len(w.changes())
	w.endpoints("api", "1") // a pod of both
	w.expose("api")
	w.awaitServed(0, web+" 192.0.0.2:80>1")
	w.patch("api", deleting)
	w.awaitServed(0, web)
	w.rounds()
	for _, write := range w.changes()[before:] {
		if !strings.Contains(write.Path+write.Body, "_shop_api_") {
			t.Errorf("%s concerns more than the Service api", write)
		}
	}
}
