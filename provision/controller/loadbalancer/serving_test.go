package loadbalancer

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// This file shows that the BIG-IP does not overrule Kubernetes on which pod serves.

func TestWhatKubernetesTakesOutGetsNoNewClient(t *testing.T) {
	for name, c := range map[string]struct{ before, after, want string }{
		"the only pod is not ready":      {"1", "1 unready", ""},
		"another selector":               {"1,2,3", "4", "4"},
		"all but one are not ready":      {"1,2,3,4,5", "1,2 unready,3 unready,4 unready,5 unready", "1"},
		"a selector that matches no pod": {"1,2", "", ""},
		"the new pod is not ready":       {"1", "2 unready", ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 1)
			w.timing.ltm.Hold, w.limit = time.Hour, 10*time.Second
			w.endpoints("web", strings.Split(c.before, ",")...)
			w.start().expose("web")
			w.awaitServed(0, "192.0.0.1:80>"+c.before)
			w.endpoints("web", strings.FieldsFunc(c.after, func(r rune) bool { return r == ',' })...)
			w.awaitServed(0, "192.0.0.1:80>"+c.want)
		})
	}
}

// withPorts gives a Service ports such as "53/UDP". Each is its own target.
func withPorts(ports ...string) func(*corev1.Service) {
	return func(s *corev1.Service) {
		s.Spec.Ports = nil
		for _, text := range ports {
			p := corev1.ServicePort{Name: text}
			must(fmt.Sscanf(text, "%d/%s", &p.Port, &p.Protocol))
			s.Spec.Ports = append(s.Spec.Ports, p)
		}
	}
}

// endpointsOnAll is endpoints for all ports that withPorts has given.
func (w *world) endpointsOnAll(service string, pods ...string) {
	s := newSlice(service, pods...)
	s.Ports = nil
	for _, p := range w.service(service).Spec.Ports {
		s.Ports = append(s.Ports, discoveryv1.EndpointPort{Name: &p.Name, Port: &p.Port, Protocol: &p.Protocol})
	}
	put(w, w.admin.DiscoveryV1().EndpointSlices("shop"), s)
}

// probed runs the monitors of the first device, against pods that answer those such as "tcp 80". It returns the ports with a
// member that gets clients.
func (w *world) probed(answered ...string) string {
	config := w.bigips[0].Config()
	var ports []string
	for _, v := range config.Virtuals {
		pool := config.Pools[v.Pool]
		for _, m := range pool.Members {
			for _, name := range m.Monitors {
				monitor := config.Monitors[name]
				if monitor.Port == 0 {
					monitor.Port = m.Addr.Port()
				}
				w.bigips[0].SetHealth(pool.Name, m.Name, slices.Contains(answered, fmt.Sprint(monitor.Type, " ", monitor.Port)))
			}
		}
		if slices.ContainsFunc(pool.Members, bigiptest.Member.Accepts) {
			ports = append(ports, fmt.Sprint(v.Destination.Port(), "/", strings.ToUpper(v.Protocol)))
		}
	}
	slices.Sort(ports)
	return strings.Join(ports, " ")
}

func TestMonitorsTakeOutNothingThatClientsCouldUse(t *testing.T) {
	for name, c := range map[string]struct{ ports, monitor, answered string }{
		"passive FTP":                         {ports: "21/TCP 50000/TCP 50001/TCP", answered: "tcp 21"},
		"a policy that admits no ping":        {ports: "53/TCP 53/UDP", answered: "tcp 53"},
		"the same, with UDP alone":            {ports: "514/UDP"},
		"the port that listens comes last":    {ports: "10000/UDP 5060/TCP 8088/TCP", answered: "tcp 8088"},
		"a path, and a port that has no HTTP": {ports: "5432/TCP 8008/TCP", monitor: "/health", answered: "http 8008"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 1)
			w.replace(bigiptest.Options{})
			w.limit = 10 * time.Second
			w.expose("web", withPorts(strings.Fields(c.ports)...), func(s *corev1.Service) { s.Annotations[lbconfig.AnnotationMonitor] = c.monitor })
			w.endpointsOnAll("web", "1", "2")
			w.start().until("the ports that serve", c.ports, func() string { return w.probed(c.answered) })
		})
	}
}

func TestPortsAreProbedAnewWhenTheirWitnessCloses(t *testing.T) {
	w := newWorld(t, 1)
	w.replace(bigiptest.Options{})
	w.expose("web", withPorts("443/TCP", "80/TCP"))
	w.endpointsOnAll("web", "1")
	w.start().until("the ports that serve", "443/TCP 80/TCP", func() string { return w.probed("tcp 443") })
	w.until("the ports that serve", "", func() string { return w.probed() })
	w.awaitText("Event web NoMemberUp: port 443/TCP, 80/TCP has ready pods, but no member is up on f5-0")
	w.until("the ports that serve", "443/TCP 80/TCP", func() string { return w.probed("tcp 80") })
	w.until("the conditions", "[]", func() string { return fmt.Sprint(w.service("web").Status.Conditions) })
}

func TestGateDoesNotWaitForAPortThatIsNeverOpened(t *testing.T) {
	w := newWorld(t, 1)
	w.replace(bigiptest.Options{})
	w.limit = 10 * time.Second
	w.expose("web", withPorts("15021/TCP", "80/TCP", "443/TCP"))
	w.endpointsOnAll("web", "1")
	w.start().eventually("the first pod to serve", func() bool { return strings.Contains(w.probed("tcp 15021", "tcp 80"), "80/TCP") })
	w.awaitAddresses("web", "192.0.0.1")
	put(w, w.admin.CoreV1().Pods("shop"), newPod("web", "2"))
	w.endpointsOnAll("web", "1", "2 unready")
	w.eventually("the gate", func() bool { w.probed("tcp 15021", "tcp 80"); return w.opened("web-2") })
}

// snat returns how the first device treats a client of port 80: "automap", "none", or "" if it is shut out.
func (w *world) snat(client string) string {
	best := bigiptest.Virtual{}
	for _, v := range w.bigips[0].Config().Virtuals {
		if v.Destination.Port() == 80 && v.Source.Contains(netip.MustParseAddr(client)) && v.Source.Bits() > best.Source.Bits() {
			best = v
		}
	}
	return best.SNAT
}

func local(s *corev1.Service) {
	s.Spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyLocal
}

func TestLocalAloneTurnsNoSNATOff(t *testing.T) {
	w := newWorld(t, 1).start()
	w.expose("web", local)
	w.awaitAddresses("web", "192.0.0.1")
	if w.equal("SNAT", w.snat("198.51.100.1"), "automap"); !t.Failed() {
		w.awaitText("Event web SourceNotKept")
	}
}

// This part shows that an address outlives its Service.

func in(namespace string) func(*corev1.Service) {
	return func(s *corev1.Service) { s.Namespace, s.UID = namespace, s.UID+"-in" }
}

// exposed makes a Service in any namespace, and waits for its address.
func (w *world) exposed(name, want string, edits ...func(*corev1.Service)) {
	w.t.Helper()
	s := newService(name, edits...)
	services := w.admin.CoreV1().Services(s.Namespace)
	put(w, services, s)
	w.until("the address of "+name, want, func() string {
		return strings.Join(published(must(services.Get(w.t.Context(), name, metav1.GetOptions{}))), " ")
	})
}

// delete deletes a Service as the API server does.
func (w *world) delete(name string) {
	w.t.Helper()
	w.patch(name, deleting)
	w.until("the finalizers", "[]", func() string { return fmt.Sprint(w.service(name).Finalizers) })
	must(0, w.admin.CoreV1().Services("shop").Delete(w.t.Context(), name, metav1.DeleteOptions{}))
}

func newWorldWithMemory(t *testing.T) *world {
	w := newWorld(t, 1)
	w.limit = 10 * time.Second
	put(w, w.admin.CoreV1().ConfigMaps("kube-system"), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: lbconfig.RestsName}})
	return w
}

func TestAFreedAddressRestsForItsService(t *testing.T) {
	w := newWorldWithMemory(t).start()
	w.exposed("web", "192.0.0.1")
	w.exposed("api", "192.0.0.2")
	w.delete("web")
	w.delete("api")
	w.stop()
	w.lead() // another leader knows it too
	w.exposed("db", "192.0.0.3", in("other"))
	w.exposed("thief", "", in("other"), asking("192.0.0.1"))
	w.awaitText("it asks for 192.0.0.1, which is kept for the namespace shop until")
	w.exposed("api", "192.0.0.2")
	w.exposed("web", "192.0.0.1")
}

func TestAnAddressOutlastsAChangeOfTypeAndADeletionWithoutTheFinalizer(t *testing.T) {
	w := newWorldWithMemory(t).start()
	w.exposed("web", "192.0.0.1")
	w.patch("web", `{"spec": {"type": "ClusterIP"}, "status": null}`)
	w.awaitServed(0, "")
	w.exposed("db", "192.0.0.2", in("other"))
	w.patch("web", `{"spec": {"type": "LoadBalancer"}}`)
	w.awaitAddresses("web", "192.0.0.1")

	must(0, w.admin.CoreV1().Services("shop").Delete(t.Context(), "web", metav1.DeleteOptions{}))
	w.awaitServed(0, "192.0.0.2:80>")
	w.exposed("queue", "192.0.0.3", in("other"))
	w.exposed("web", "192.0.0.1")
}

func TestServicesOfANamespaceShareAnAddress(t *testing.T) {
	w := newWorldWithMemory(t).start()
	w.exposed("dns-tcp", "192.0.0.2", asking("192.0.0.2"), withPorts("53/TCP"))
	w.exposed("dns-udp", "192.0.0.2", asking("192.0.0.2"), withPorts("53/UDP"))
	w.exposed("pages", "192.0.0.2", asking("192.0.0.2"), withPorts("80/TCP", "443/TCP"))
	w.exposed("guest", "", in("other"), asking("192.0.0.2"), withPorts("22/TCP"))
	w.awaitText("Event guest NoAddress")
	w.delete("dns-tcp")
	w.awaitServed(0, "192.0.0.2:443> 192.0.0.2:53> 192.0.0.2:80>")
}

func TestARenamedServiceGetsItsAddressAtOnce(t *testing.T) {
	w := newWorldWithMemory(t)
	w.timing.reload = time.Hour
	w.start().exposed("old", "192.0.0.2", asking("192.0.0.2"))
	w.expose("new", asking("192.0.0.2"))
	w.awaitText("Event new NoAddress")
	w.delete("old")
	w.awaitAddresses("new", "192.0.0.2")
}

func TestAnnotationsOfOtherLoadBalancers(t *testing.T) {
	w := newWorldWithMemory(t).start()
	w.exposed("metal", "192.0.0.3", func(s *corev1.Service) { s.Annotations["metallb.io/loadBalancerIPs"] = "192.0.0.3,2001:db8::1" })
	w.exposed("cis", "192.0.0.2", func(s *corev1.Service) { s.Annotations["cis.f5.com/ip"] = "192.0.0.2" })
}

func TestAnAddressInAHiddenPartitionIsSkipped(t *testing.T) {
	w := newWorldWithMemory(t)
	w.bigips[0].AddPartition("hidden")
	must(w.bigips[0].Do("POST", "ltm/virtual", `{"name": "/hidden/theirs", "destination": "/hidden/192.0.0.1:443", "ipProtocol": "tcp"}`))
	w.start().exposed("web", "192.0.0.2")
}

func TestAWishOfAnotherClassReservesNothing(t *testing.T) {
	w := newWorldWithMemory(t)
	w.exposed("greedy", "", in("other"), asking("192.0.0.1,192.0.0.2,192.0.0.3"), func(s *corev1.Service) { s.Spec.LoadBalancerClass = new("other") })
	w.exposed("greedier", "", in("other"), asking("192.0.0.1,192.0.0.2,192.0.0.3"))
	w.start().exposed("web", "192.0.0.1")
}

func TestALeftOverAnnotationKeepsNoServiceFromItsAddress(t *testing.T) {
	w := newWorldWithMemory(t).start()
	leftOver := func(s *corev1.Service) { s.Annotations["cis.f5.com/ip"] = "10.1.1.1" }
	w.exposed("pinned", "192.0.0.3", leftOver, asking("192.0.0.3"))
	w.exposed("web", "192.0.0.1")
	w.delete("web")
	w.exposed("web", "192.0.0.1", leftOver)
}

// Only the first pod listens on the first port.
func TestAPortThatAnswersIsProbedByItself(t *testing.T) {
	w := newWorld(t, 1)
	w.replace(bigiptest.Options{})
	w.expose("web", withPorts("70/TCP", "80/TCP", "90/TCP"))
	w.endpointsOnAll("web", "1", "2")
	w.start().until("the members that get clients", "[1:70 1:80 1:90 2:80 2:90]", func() string {
		config := w.bigips[0].Config()
		var up []string
		for _, pool := range config.Pools {
			for _, m := range pool.Members {
				port := cmp.Or(config.Monitors[m.Monitors[0]].Port, m.Addr.Port())
				if w.bigips[0].SetHealth(pool.Name, m.Name, port == 80 || port == 70 && m.Addr.Addr().As4()[3] == 1); m.Accepts() {
					up = append(up, strings.TrimPrefix(m.Addr.String(), "10.0.0."))
				}
			}
		}
		slices.Sort(up)
		return fmt.Sprint(up)
	})
}
