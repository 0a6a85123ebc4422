package loadbalancer

import (
	"errors"
	"fmt"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

func TestQuietUntilRolesAndSecretAppear(t *testing.T) {
	w := newWorld(t, 1)
	var refused atomic.Int32
	var granted atomic.Bool
	w.fake.PrependReactor("get", "leases", func(a clienttesting.Action) (bool, runtime.Object, error) {
		refused.Add(1)
		return !granted.Load(), nil, apierrors.NewForbidden(a.GetResource().GroupResource(), "", errors.New("no role"))
	})
	requests := func() string {
		seen := map[string]bool{}
		for _, a := range w.fake.Actions() {
			seen[a.GetVerb()+" "+a.GetResource().Resource] = true
		}
		return fmt.Sprint(seen)
	}
	w.lead()
	w.eventually("three attempts", func() bool { return refused.Load() >= 3 })
	w.equal("requests", requests(), "map[get leases:true]")
	granted.Store(true)
	w.until("requests", "map[get leases:true list secrets:true watch secrets:true]", requests)
	w.equal("lines in the log", strings.Count(w.journal.String(), "\n"), 1)
	w.equal("metrics", must(w.metrics.Gather()), "[]")

	w.expose("web")
	w.settle()
	w.awaitAddresses("web", "192.0.0.1")
	if err := w.admin.CoreV1().Secrets("kube-system").Delete(t.Context(), lbconfig.SecretName, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	w.eventually("the end of the session", func() bool { return w.loop.current.Load() == nil })
	w.equal("virtual servers", w.served(0), "192.0.0.1:80>")
	w.equal("tokens", w.bigips[0].Tokens("drover"), 0)
}

func TestLogSaysWhyTheRolesAreAwaited(t *testing.T) {
	w := newWorld(t, 1)
	var asked atomic.Int32
	w.fake.PrependReactor("get", "leases", func(a clienttesting.Action) (bool, runtime.Object, error) {
		n := asked.Add(1)
		if n <= 3 {
			return true, nil, fmt.Errorf("connection %d is refused", n)
		}
		return n <= 6, nil, apierrors.NewForbidden(a.GetResource().GroupResource(), "", errors.New("no role"))
	})
	w.start().awaitText(`msg="balancing Services"`)
	for _, line := range []string{
		`level=ERROR msg="Services are not balanced: the controller cannot check its roles.*connection 1 is refused`,
		`level=INFO msg="Services are not balanced: the controller lacks the roles.*drover apply.*no role`,
	} {
		w.equal(line, regexp.MustCompile(line).MatchString(w.journal.String()), true)
	}
	w.equal("lines", strings.Count(w.journal.String(), "Services are not balanced"), 2)
}

func TestNewSettings(t *testing.T) {
	w := newWorld(t, 1)
	w.config.Devices[0].Units[0].Password = "hunter1"
	w.start().expose("web")
	w.awaitText("Event web NotInStep: f5-0 does not follow the Service")
	w.config.Devices[0].Units[0].Password = "hunter2"
	w.settle()
	w.awaitAddresses("web", "192.0.0.1")

	// Settings that cannot be used leave the former ones in force.
	w.config.Members = "racks"
	w.settle()
	w.awaitText("the new settings for Services are not used")
	w.endpoints("web", "1")
	w.awaitServed(0, "192.0.0.1:80>1")
	w.equal("a password in the log or an Event", strings.Contains(w.journal.String(), "hunter"), false)
}

func TestLifeOfAService(t *testing.T) {
	w := newWorld(t, 2)
	empty := w.bigips[0].Dump()
	w.start().expose("web")
	w.awaitAddresses("web", "192.0.0.1 192.0.1.1")
	w.equal("ipMode", *w.service("web").Status.LoadBalancer.Ingress[0].IPMode, "Proxy")
	w.equal("finalizers", w.service("web").Finalizers, "[drover.io/bigip]")
	w.awaitText("Event web Serving: the BIG-IPs serve it at 192.0.0.1 on f5-0, 192.0.1.1 on f5-1")
	w.rounds()
	w.equal("warnings of no pods", strings.Count(w.journal.String(), "Event web NoReadyPods"), 1)

	w.endpoints("web", "1", "2", "3 unready")
	w.awaitServed(0, "192.0.0.1:80>1,2")
	w.endpoints("web", "1 terminating", "2", "3")
	w.awaitServed(0, "192.0.0.1:80>-1,2,3")
	w.endpoints("web", "2", "3")
	w.awaitServed(0, "192.0.0.1:80>2,3")
	w.awaitServed(1, "192.0.1.1:80>2,3")

	w.bigips[1].SetPhase(bigiptest.Away)
	w.patch("web", deleting)
	w.awaitText("Event web NotRemoved: f5-1 may still have the Service")
	w.until("the device", empty, w.bigips[0].Dump)
	w.rounds()
	w.equal("finalizers", w.service("web").Finalizers, "[drover.io/bigip]")
	w.bigips[1].SetPhase(bigiptest.Running)
	w.until("finalizers", "[]", func() string { return fmt.Sprint(w.service("web").Finalizers) })
	w.equal("virtual servers", w.served(1), "")
}

func TestAbsentDeviceStopsNoOther(t *testing.T) {
	w := newWorld(t, 2)
	w.bigips[1].SetPhase(bigiptest.Away)
	w.start().expose("web")
	w.endpoints("web", "1")
	w.awaitServed(0, "192.0.0.1:80>1")
	w.awaitText("Event web NotInStep: f5-1 does not follow the Service, which is tried again: its management API does not answer")
	w.rounds()
	w.equal("status", w.addresses("web"), "")
	w.bigips[1].SetPhase(bigiptest.Running)
	w.awaitAddresses("web", "192.0.0.1 192.0.1.1")
}

func TestPair(t *testing.T) {
	w := newWorld(t, 1)
	w.timing.save = time.Hour
	w.config.Devices[0].Units = append(w.config.Devices[0].Units, w.unit(bigiptest.Options{AssumeUp: true}))
	bigiptest.Pair(w.bigips[0], w.bigips[1], bigiptest.PairOptions{})
	w.start().expose("web")
	w.awaitAddresses("web", "192.0.0.1")
	w.equal("the standby unit", w.served(1), "192.0.0.1:80>")
	w.bigips[0].Failover()
	w.endpoints("web", "1")
	w.awaitServed(1, "192.0.0.1:80>1")
}

func TestPairThatCannotBeSynced(t *testing.T) {
	w := newWorld(t, 1)
	w.config.Devices[0].Units = append(w.config.Devices[0].Units, w.unit(bigiptest.Options{AssumeUp: true}))
	bigiptest.Pair(w.bigips[0], w.bigips[1], bigiptest.PairOptions{})
	must(w.bigips[1].Do("POST", "ltm/pool", `{"name": "theirs"}`))
	w.start().expose("web")
	w.awaitText("NotSynced")
}

func TestAddresses(t *testing.T) {
	w := newWorld(t, 1)
	w.expose("other", func(s *corev1.Service) {
		s.Spec.LoadBalancerClass, s.Status.LoadBalancer.Ingress = new("example.com/other"), []corev1.LoadBalancerIngress{{IP: "192.0.0.1"}}
	})
	w.expose("any")
	w.expose("wish", func(s *corev1.Service) { s.Spec.LoadBalancerIP = "192.0.0.2" })
	w.start().awaitAddresses("wish", "192.0.0.2")
	w.awaitAddresses("any", "192.0.0.3")
	w.equal("finalizers of another class", w.service("other").Finalizers, "[]")

	w.expose("late")
	w.awaitText("Event late NoAddress: the Service gets no address of f5-0: all addresses of f5-0 are in use")
	w.expose("twin", asking("192.0.0.2"))
	w.awaitText("Event twin NoAddress: the Service gets no address of f5-0: it asks for 192.0.0.2, which is in use by the Service shop/wish")
	w.expose("far", asking("8.8.8.8"))
	w.awaitText(`Event far NoAddress: the Service gets no address of f5-0: it asks for "8.8.8.8", which is in no BIG-IP's addresses`)

	// A wish that cannot be met neither moves a Service nor stops its members.
	w.patch("any", `{"spec": {"loadBalancerIP": "192.0.0.1"}}`)
	w.awaitText("Event any AddressKept: the Service keeps 192.0.0.3 on f5-0: it asks for 192.0.0.1, which is in use by the Service shop/other")
	w.endpoints("any", "1")
	w.awaitServed(0, "192.0.0.2:80> 192.0.0.3:80>1")

	if err := w.admin.CoreV1().Services("shop").Delete(t.Context(), "other", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	w.awaitAddresses("any", "192.0.0.1")
	w.awaitAddresses("late", "192.0.0.3")
	w.equal("virtual servers", w.served(0), "192.0.0.1:80>1 192.0.0.2:80> 192.0.0.3:80>")
}

func TestAddressThatOthersHaveJustTaken(t *testing.T) {
	w := newWorld(t, 1)
	w.timing.reload = time.Hour
	w.start().eventually("a reading", func() bool {
		s := w.loop.current.Load()
		return s != nil && !s.devices[0].healthNow().read.IsZero()
	})
	must(w.bigips[0].Do("POST", "ltm/virtual", `{"name": "theirs", "partition": "k8s", "destination": "/k8s/192.0.0.1:443", "ipProtocol": "tcp"}`))
	w.expose("web")
	w.awaitAddresses("web", "192.0.0.2")
}

func TestSlowReadingIsNotRepeatedForEachNewService(t *testing.T) {
	w := newWorld(t, 1)
	w.timing.reload, w.timing.recent = 24*time.Hour, 2*time.Minute
	w.start().eventually("a reading", func() bool { return !progressOf(w.loop).Read.IsZero() })
	d, began := w.loop.current.Load().devices[0], time.Now().Add(-time.Hour)
	d.mu.Lock()
	d.health.read, d.health.took = began, time.Hour // it has just ended
	d.mu.Unlock()
	w.expose("web")
	w.awaitAddresses("web", "192.0.0.1")
	w.equal("the last reading", d.healthNow().read, began)
}

func TestNodesAsMembers(t *testing.T) {
	w := newWorld(t, 1)
	w.config.Members, w.timing.reload = lbconfig.Nodes, time.Hour
	for _, n := range []string{"1", "2"} {
		put(w, w.admin.CoreV1().Nodes(), newNode(n))
	}
	w.start().expose("web", func(s *corev1.Service) { s.Spec.Ports[0].NodePort = 30080 })
	w.awaitServed(0, "192.0.0.1:80>10.9.0.1:30080,10.9.0.2:30080")
	put(w, w.admin.CoreV1().Nodes(), newNode("1 cordoned"))
	w.awaitServed(0, "192.0.0.1:80>-10.9.0.1:30080,10.9.0.2:30080")
}

func TestMetrics(t *testing.T) {
	w := newWorld(t, 1)
	var n atomic.Int64
	w.replace(bigiptest.Options{AssumeUp: true, Stats: func(string, string) bigiptest.Stats {
		return bigiptest.Stats{Connections: 2, TotalConnections: 7 + 30*n.Load(), Requests: 7 + 400*n.Load()}
	}})
	w.start().expose("web", func(s *corev1.Service) { s.Spec.Ports[0].AppProtocol = new("http") })
	w.expose("plain")
	w.endpoints("web", "1", "2")
	scrape := func() string {
		page := httptest.NewRecorder()
		promhttp.HandlerFor(w.metrics, promhttp.HandlerOpts{}).ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
		return page.Body.String()
	}
	const web = `{bigip="f5-0",namespace="shop",service="web"`
	w.eventually("the first numbers", func() bool { return strings.Count(scrape(), "\ndrover_bigip_service_connections_total") == 2 })
	n.Add(1)
	for _, line := range []string{
		`up{bigip="f5-0"} 1`, `addresses{bigip="f5-0",state="free"} 1`, "service_members" + web + `,state="up"} 2`,
		"service_open_connections" + web + "} 2", "service_connections_total" + web + "} 30", "service_requests_total" + web + "} 400",
	} {
		w.eventually(line, func() bool { return strings.Contains(scrape(), "\ndrover_bigip_"+line+"\n") })
	}
	if page := scrape(); strings.Count(page, "\ndrover_bigip_service_requests_total") != 1 {
		t.Errorf("requests that nothing counts must be left out:\n%s", page)
	}
	w.bigips[0].SetPhase(bigiptest.Away)
	w.eventually("no old numbers", func() bool {
		page := scrape()
		return strings.Contains(page, `up{bigip="f5-0"} 0`) && !strings.Contains(page, web)
	})
}

func TestPodsThatStopEarly(t *testing.T) {
	w := newWorld(t, 1)
	for name, hook := range map[string]*corev1.Lifecycle{"abrupt": nil, "own": nil, "patient": {PreStop: &corev1.LifecycleHandler{Sleep: &corev1.SleepAction{Seconds: 5}}}} {
		p := newPod(name, "1")
		p.Spec.Containers[0].Lifecycle = hook
		put(w, w.admin.CoreV1().Pods("shop"), p)
		w.endpoints(name, "1", "2")
	}
	w.expose("patient")
	w.expose("own", func(s *corev1.Service) { s.Annotations[lbconfig.AnnotationGraceful] = "true" })
	w.start().rounds()
	w.expose("abrupt")
	w.awaitText("Event abrupt PodsStopEarly: requests may fail when pod abrupt-1 stops: it has no preStop hook, and a pod has to serve on for 5 seconds " +
		"while the BIG-IPs drain it. Set lifecycle.preStop.sleep.seconds to 5. If the program serves on after SIGTERM by itself, annotate the Service with " +
		"drover.io/bigip-serves-after-sigterm=true")
	w.equal("warnings", strings.Count(w.journal.String(), " PodsStopEarly:"), 1)
}
