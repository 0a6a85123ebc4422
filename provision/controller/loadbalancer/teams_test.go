package loadbalancer

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// This file shows that a team gets what the inventory allows, and cannot hurt another.

func networks(texts ...string) (all []netip.Prefix) {
	for _, text := range texts {
		all = append(all, netip.MustParsePrefix(text))
	}
	return all
}

func (w *world) awaitCondition(name, kind, says string) {
	w.t.Helper()
	w.until("the condition "+kind, says, func() string {
		c := meta.FindStatusCondition(w.service(name).Status.Conditions, kind)
		if c == nil {
			return ""
		}
		if text := c.Reason + ": " + c.Message; says == "" || !strings.Contains(text, says) {
			return text
		}
		return says
	})
}

func TestOnlyClientsWhoseAnswersPassKeepTheirAddresses(t *testing.T) {
	w := newWorld(t, 1)
	w.config.Near, w.config.Devices[0].KeepSource = networks("10.9.0.0/24", "10.0.0.0/16"), networks("0.0.0.0/0")
	w.start().exposed("web", "192.0.0.1", local)
	all := func() string {
		return fmt.Sprint([]string{w.snat("198.51.100.1"), w.snat("203.0.113.1"), w.snat("10.9.0.7"), w.snat("10.0.0.7")})
	}
	w.equal("a client, another, a host, a pod", all(), "[none none automap automap]")
	w.config.Devices[0].KeepSource = networks("198.51.100.0/24")
	w.settle()
	w.until("SNAT", "[none automap automap automap]", all)
	w.patch("web", `{"spec": {"loadBalancerSourceRanges": ["198.51.100.0/25", "10.9.0.0/16"]}}`)
	w.until("SNAT", "[none  automap ]", all)
	w.patch("web", `{"spec": {"externalTrafficPolicy": "Cluster"}}`)
	w.until("SNAT", "[automap  automap ]", all)
}

func sources(n int) func(*corev1.Service) {
	return func(s *corev1.Service) {
		for i := range n {
			s.Spec.LoadBalancerSourceRanges = append(s.Spec.LoadBalancerSourceRanges, fmt.Sprintf("172.%d.%d.0/24", 16+i/256, i%256))
		}
	}
}

func TestLimitsOfVirtualServers(t *testing.T) {
	w := newWorld(t, 1)
	w.config.Usual, w.config.Devices[0].MaxVirtuals = lbconfig.Namespace{MaxVirtuals: 5, MaxEachService: 4}, 6
	w.start().expose("wide", sources(1000))
	w.awaitCondition("wide", lbconfig.ConditionTrouble, `namespace "shop" { max_virtual_servers_per_service = 1000 }`)
	w.equal("writes", w.changes(), "[]")
	w.exposed("web", "192.0.0.1", sources(4))
	w.expose("api", sources(2))
	w.awaitCondition("api", lbconfig.ConditionTrouble, `namespace "shop" { max_virtual_servers = 6 }`)
	w.exposed("db", "", in("other"), sources(3))
	w.awaitText("max_virtual_servers = 7 in the services block of f5-0")

	// One that grows too much keeps what it has, and its pods.
	w.patch("web", `{"spec": {"loadBalancerSourceRanges": ["1.0.0.0/8", "172.16.0.0/24", "172.16.1.0/24", "172.16.2.0/24", "172.16.3.0/24"]}}`)
	w.endpoints("web", "1")
	w.awaitServed(0, strings.TrimSpace(strings.Repeat("192.0.0.1:80>1 ", 4)))
	w.equal("an earlier client and a new one", w.snat("172.16.3.1")+","+w.snat("1.0.0.1"), "automap,")
	w.delete("web")
	w.until("the two that waited, in either order", "[192.0.0.2 192.0.0.3]", func() string {
		db := must(w.admin.CoreV1().Services("other").Get(t.Context(), "db", metav1.GetOptions{}))
		return fmt.Sprint(slices.Sorted(slices.Values(append(published(db), published(w.service("api"))...))))
	})
}

func TestLargeServicesHoldNoWorkerForLong(t *testing.T) {
	w := newWorld(t, 1)
	w.replace(bigiptest.Options{AssumeUp: true, WriteDelay: 5 * time.Millisecond, Writers: 4})
	w.timing.ltm.Turn, w.timing.reload, w.timing.recent = 10*time.Millisecond, time.Hour, time.Hour
	w.config.Devices[0].Ranges[0].Last = netip.MustParseAddr("192.0.0.9")
	w.start().exposed("web", "192.0.0.1")
	for i := range workers + 1 {
		w.exposed(fmt.Sprint("large", i), "", in("other"), sources(500))
	}
	w.eventually("the first writes", func() bool { return len(w.changes()) > 30 })
	w.endpoints("web", "1")
	w.eventually("the member", func() bool { return strings.Contains(w.served(0), "192.0.0.1:80>1") })
	if n := len(w.changes()); n >= 500 {
		t.Errorf("it came after %d writes", n)
	}
}

func TestLimitAndRangesOfAddresses(t *testing.T) {
	w := newWorldWithMemory(t)
	d := &w.config.Devices[0]
	d.MaxAddresses, d.Ranges[0].Last = 2, netip.MustParseAddr("192.0.0.9")
	w.config.Namespaces = map[string]lbconfig.Namespace{"bank": {Ranges: []lbconfig.Range{{First: d.Ranges[0].First, Last: d.Ranges[0].First}}}}
	w.start().exposed("a", "192.0.0.2")
	w.exposed("b", "192.0.0.3")
	w.delete("b")
	w.expose("c", asking("192.0.0.9")) // b's still counts
	w.awaitCondition("c", lbconfig.ConditionTrouble, `Refused: the Service gets no address of f5-0: it asks for 192.0.0.9, which is more than the namespace's 2 addresses`)
	w.exposed("d", "192.0.0.3")
	w.expose("e", asking("192.0.0.1"))
	w.awaitCondition("e", lbconfig.ConditionTrouble, "one of the addresses of the namespace bank")
	w.exposed("vault", "192.0.0.1", in("bank"))
}

// running makes a pod that has an address.
func (w *world) running(namespace, name, address, node string) {
	put(w, w.admin.CoreV1().Pods(namespace), &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}, Spec: corev1.PodSpec{NodeName: node}, Status: corev1.PodStatus{PodIP: address},
	})
}

// byHand writes a slice without pods.
func (w *world) byHand(service string, addresses ...string) {
	s := newSlice(service, addresses...)
	for i, a := range addresses {
		s.Endpoints[i].Addresses, s.Endpoints[i].TargetRef = []string{a}, nil
	}
	put(w, w.admin.DiscoveryV1().EndpointSlices("shop"), s)
}

func TestWhatCanBeAMember(t *testing.T) {
	w := newWorld(t, 1)
	w.config.PodCIDR = networks("10.0.0.0/16")[0]
	w.config.Namespaces = map[string]lbconfig.Namespace{"shop": {MemberNetworks: networks("172.16.0.0/24")}}
	put(w, w.admin.CoreV1().ConfigMaps("kube-system"), &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Name: manifests.AddressesName}, Data: map[string]string{"node-1": "10.9.0.1", "master": "10.9.0.2"},
	})
	w.running("shop", "own", "10.0.0.1", "node-1")
	w.running("other", "neighbor", "10.0.0.2", "node-1")
	w.running("shop", "on-the-host", "10.9.0.1", "node-1")
	w.running("shop", "lied-about", "10.9.0.2", "node-1")
	w.byHand("web", "10.0.0.1", "10.0.0.2", "10.0.0.3", "10.9.0.1", "10.9.0.2", "172.16.0.1", "172.17.0.1")
	w.start().expose("web")
	w.awaitServed(0, "192.0.0.1:80>1,10.9.0.1,172.16.0.1")
	w.awaitCondition("web", lbconfig.ConditionTrouble, "Refused: 10.0.0.2, 10.9.0.2, 172.17.0.1 cannot be a member")
	w.running("shop", "late", "10.0.0.3", "node-1")
	w.awaitServed(0, "192.0.0.1:80>1,3,10.9.0.1,172.16.0.1")
}

// Settings without limits, pod network and KeepSource are those of an earlier drover.
func TestServicesKeepWhatTheyHadBeforeTheLimits(t *testing.T) {
	w := newWorld(t, 1)
	w.config.Devices[0].KeepSource = networks("0.0.0.0/0")
	w.start().exposed("local", "192.0.0.1", local)
	w.exposed("wide", "192.0.0.2", withPorts("1/TCP", "2/TCP", "3/TCP"))
	w.byHand("vm", "172.16.0.1")
	w.exposed("vm", "192.0.0.3", withPorts("81/TCP"), func(s *corev1.Service) { s.Spec.Ports[0].Name = "" })
	w.rounds()
	before := len(w.changes())
	w.config.PodCIDR, w.config.Usual = networks("10.0.0.0/16")[0], lbconfig.Namespace{MaxEachService: 2}
	w.config.Near, w.config.Devices[0].KeepSource = networks("10.0.0.0/16"), nil
	w.settle()
	w.awaitCondition("local", lbconfig.ConditionKept, `keep_client_addresses = ["NETWORK"]`)
	w.awaitCondition("wide", lbconfig.ConditionKept, `namespace "shop" { max_virtual_servers_per_service = 3 }`)
	w.awaitCondition("vm", lbconfig.ConditionKept, `namespace "shop" { member_networks = ["172.16.0.1/32"] }`)
	w.rounds()
	w.equal("writes", w.changes()[before:], "[]")

	had := w.served(0) + w.snat("198.51.100.1")
	for _, v := range w.bigips[0].Config().Virtuals { // as in a reboot without a save
		must(w.bigips[0].Do("DELETE", "ltm/virtual/"+strings.ReplaceAll(v.Name, "/", "~"), ""))
	}
	w.until("the virtual servers", had, func() string { return w.served(0) + w.snat("198.51.100.1") })
}

func TestTheCacheKeepsLittleOfALargeService(t *testing.T) {
	long := strings.Repeat("x", 200<<10)
	s := session{config: lbconfig.Config{Default: true, Usual: lbconfig.Namespace{MaxEachService: 100}}}
	kept := s.slimService(newService("web", sources(4000), func(s *corev1.Service) {
		for i := range 5000 {
			s.Spec.Selector[fmt.Sprint("label", i)] = "value"
		}
		s.Annotations = map[string]string{"drover.io/other": long, lbconfig.AnnotationAddresses: long, lbconfig.AnnotationMonitor: long, "cis.f5.com/ip": long}
	}))
	if kept.Size() > 8<<10 {
		t.Errorf("it keeps %d bytes", kept.Size())
	}
}

func TestTeamsDoNotLearnTheLogin(t *testing.T) {
	w := newWorld(t, 1).start()
	w.exposed("web", "192.0.0.1")
	w.bigips[0].AddUser("drover", "another", bigiptest.Manager, "k8s")
	w.bigips[0].ExpireTokens()
	w.endpoints("web", "1")
	w.awaitText("Event web NotInStep")
	for line := range strings.Lines(w.journal.String()) {
		if strings.HasPrefix(line, "Event web") && (strings.Contains(line, "127.0.0.1") || strings.Contains(line, "user drover")) {
			t.Error(line)
		}
	}
}

func TestAListOfSourcesAboveTheLimitGetsAllThatItLeaves(t *testing.T) {
	w := newWorld(t, 1)
	w.config.Usual = lbconfig.Namespace{MaxEachService: 2}
	w.start().exposed("web", "192.0.0.1")
	w.patch("web", `{"spec": {"loadBalancerSourceRanges": ["1.0.0.0/8", "2.0.0.0/8", "3.0.0.0/8"]}}`)
	w.awaitCondition("web", lbconfig.ConditionTrouble, "OverLimit: it gets 2 virtual servers on f5-0, and asks for 3")
	w.patch("web", `{"spec": {"loadBalancerSourceRanges": ["::1/128"]}}`)
	w.eventually("no pool to be left", func() bool { return len(w.bigips[0].Config().Pools) == 0 })
}

func TestAStatusProvesNoAddressOfAnotherNamespace(t *testing.T) {
	w := newWorld(t, 1)
	first := w.config.Devices[0].Ranges[0].First
	w.config.Namespaces = map[string]lbconfig.Namespace{"bank": {Ranges: []lbconfig.Range{{First: first, Last: first}}}}
	w.expose("web", func(s *corev1.Service) {
		s.Finalizers, s.Status.LoadBalancer.Ingress = []string{lbconfig.Finalizer}, []corev1.LoadBalancerIngress{{IP: first.String()}}
	})
	w.start().awaitAddresses("web", "192.0.0.2")
}

func TestNodesAreMembersAtTheirRecordedAddresses(t *testing.T) {
	w := newWorld(t, 1)
	w.config.PodCIDR, w.config.Members = networks("10.0.0.0/16")[0], lbconfig.Nodes
	recorded := w.admin.CoreV1().ConfigMaps("kube-system")
	put(w, recorded, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: manifests.AddressesName}, Data: map[string]string{"node-1": "10.9.0.1", "node-2": "10.9.0.7"}})
	for _, n := range []string{"1", "2", "3"} {
		put(w, w.admin.CoreV1().Nodes(), newNode(n))
	}
	w.start().expose("web", func(s *corev1.Service) { s.Spec.Ports[0].NodePort = 8080 })
	w.awaitServed(0, "192.0.0.1:80>10.9.0.1")
	must(0, recorded.Delete(t.Context(), manifests.AddressesName, metav1.DeleteOptions{}))
	w.rounds()
	w.equal("without the record", w.served(0), "192.0.0.1:80>10.9.0.1")
}

func TestAServiceThatOneDeviceRefusesIsOnNone(t *testing.T) {
	w := newWorld(t, 2).start()
	w.exposed("first", "192.0.0.1 192.0.1.1", in("other"))
	w.expose("web", asking("192.0.0.1"))
	w.awaitCondition("web", lbconfig.ConditionTrouble, "which is in use by another namespace. Ask for another")
	w.rounds()
	w.awaitServed(1, "192.0.1.1:80>")
	w.patch("web", `{"metadata": {"annotations": null}}`)
	w.awaitAddresses("web", "192.0.0.2 192.0.1.2")
}

func TestATargetPortThatNoPodHasIsNamed(t *testing.T) {
	w := newWorld(t, 1).start()
	w.endpoints("web", "1")
	w.expose("web", withPorts("80/TCP"), func(s *corev1.Service) { s.Spec.Ports[0].TargetPort = intstr.FromString("htp") })
	w.awaitCondition("web", lbconfig.ConditionTrouble, "no container port with the name in targetPort")
}
