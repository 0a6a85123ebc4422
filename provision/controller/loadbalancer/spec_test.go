package loadbalancer

import (
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
)

// newNode takes "1", "2 cordoned", "3 unready" or "4 excluded". Node N is node-N at 10.9.0.N.
func newNode(text string) *corev1.Node {
	n, state, _ := strings.Cut(text, " ")
	node := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: "node-" + n}, Spec: corev1.NodeSpec{Unschedulable: state == "cordoned"},
		Status: corev1.NodeStatus{
			Addresses:  []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "10.9.0." + n}},
			Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}},
		},
	}
	switch state {
	case "unready":
		node.Status.Conditions[0].Status = corev1.ConditionUnknown
	case "excluded":
		node.Labels = map[string]string{corev1.LabelNodeExcludeBalancers: ""}
	}
	return node
}

// translated prints what a Service becomes, and the reasons of its notices. With nodes, those are the members.
func translated(edit func(*corev1.Service), pods []string, nodes ...string) string {
	from := backends{kind: lbconfig.Pods, slices: []*slice{slimSlice(newSlice("web", pods...))}}
	for _, n := range nodes {
		from.kind, from.nodes = lbconfig.Nodes, append(from.nodes, slimNode(newNode(n)))
	}
	service, notices := translate((&session{config: lbconfig.Config{Default: true}}).slimService(newService("web", edit)), from)
	text := strings.ReplaceAll(fmt.Sprintf("%+v", service), " KeepSource:[] Near:[]", "")
	text = regexp.MustCompile(` Unfit:\[.*?]`).ReplaceAllString(text, "")
	for _, n := range notices {
		text += " " + n.reason
	}
	return text
}

func expectEnd(t *testing.T, got, want string) {
	t.Helper()
	if !strings.HasSuffix(got, want) {
		t.Errorf("got %s\nwant the end %s", got, want)
	}
}

func TestWhichServicesAreServed(t *testing.T) {
	at := func(address string) func(*corev1.Service) {
		return func(s *corev1.Service) { s.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: address}} }
	}
	first := netip.MustParseAddr("192.0.0.1")
	devices := []lbconfig.Device{{Ranges: []lbconfig.Range{{First: first, Last: first}}}}
	for name, c := range map[string]struct {
		edit             func(*corev1.Service)
		asDefault, asNot bool
	}{
		"no class":                             {func(*corev1.Service) {}, true, false},
		"served before":                        {func(s *corev1.Service) { s.Finalizers = []string{lbconfig.Finalizer} }, true, true},
		"our class":                            {func(s *corev1.Service) { s.Spec.LoadBalancerClass = new(lbconfig.Class) }, true, true},
		"another class":                        {func(s *corev1.Service) { s.Spec.LoadBalancerClass = new("other") }, false, false},
		"another's":                            {at("198.51.100.1"), false, false},
		"ours, replaced without the finalizer": {at("192.0.0.1"), true, false},
		"another type":                         {func(s *corev1.Service) { s.Spec.Type = corev1.ServiceTypeNodePort }, false, false},
	} {
		s := new(session).slimService(newService("web", c.edit))
		if a, b := serves(lbconfig.Config{Default: true, Devices: devices}, s), serves(lbconfig.Config{Devices: devices}, s); a != c.asDefault || b != c.asNot {
			t.Errorf("%s: served as the default: %t, otherwise: %t", name, a, b)
		}
	}
}

func TestFieldsOfAService(t *testing.T) {
	one := []string{"1"}
	expectEnd(t, translated(func(s *corev1.Service) {
		s.Spec.SessionAffinity, s.Spec.ExternalTrafficPolicy = corev1.ServiceAffinityClientIP, corev1.ServiceExternalTrafficPolicyLocal
		s.Spec.LoadBalancerSourceRanges = []string{" 10.1.2.3/16"}
		s.Spec.Ports = append(s.Spec.Ports, corev1.ServicePort{Protocol: corev1.ProtocolUDP, Port: 53}, corev1.ServicePort{Protocol: corev1.ProtocolSCTP, Port: 9})
		s.Annotations = map[string]string{lbconfig.AnnotationMonitor: "/healthz", lbconfig.AnnotationIdleTimeout: "1h"}
	}, one), "Ports:[{Protocol:TCP Port:80 HTTP:false Monitor:{Kind:http Port:0 Path:/healthz Interval:0s} Members:[{Addr:10.0.0.1:8080 Draining:false}]} "+
		"{Protocol:UDP Port:53 HTTP:false Monitor:{Kind:none Port:0 Path: Interval:0s} Members:[{Addr:10.0.0.1:8080 Draining:false}]}] "+
		"SourceRanges:[10.1.0.0/16] Affinity:3h0m0s IdleTimeout:1h0m0s} UnsupportedPort")
	expectEnd(t, translated(func(s *corev1.Service) {
		s.Annotations = map[string]string{
			lbconfig.AnnotationMonitor: "/a\r\nb", lbconfig.AnnotationIdleTimeout: "long", corev1.AnnotationLoadBalancerSourceRangesKey: "010.0.0.0/8",
		}
	}, one), "SourceRanges:[::/128] Affinity:0s IdleTimeout:0s} InvalidSourceRange NoSourceRange InvalidAnnotation InvalidAnnotation")
}

const plainEnd = "]}] SourceRanges:[] Affinity:0s IdleTimeout:0s}"

func TestLastPodsServeWhileTheyTerminate(t *testing.T) {
	expectEnd(t, translated(func(*corev1.Service) {}, []string{"1 terminating", "2 stopped", "3 unready"}),
		"Members:[{Addr:10.0.0.1:8080 Draining:false} {Addr:10.0.0.2:8080 Draining:true}"+plainEnd)
	// A new pod has the address of one that is still listed.
	expectEnd(t, translated(func(*corev1.Service) {}, []string{"1 stopped", "1"}), "Members:[{Addr:10.0.0.1:8080 Draining:false}"+plainEnd)
}

func TestPainNotReadyNodesKept(t *testing.T) {
	port := func(s *corev1.Service) { s.Spec.Ports[0].NodePort = 30080 }
	pods := []string{"1 terminating", "2", "3"}
	expectEnd(t, translated(port, pods, "1", "2 cordoned", "3 unready", "4 excluded"),
		"Members:[{Addr:10.9.0.1:30080 Draining:false} {Addr:10.9.0.2:30080 Draining:true}"+plainEnd)
	expectEnd(t, translated(port, pods, "1 cordoned"), "Members:[{Addr:10.9.0.1:30080 Draining:false}"+plainEnd)
	expectEnd(t, translated(port, pods, "1 unready"), "Members:["+plainEnd+" NoNodes")
	expectEnd(t, translated(func(*corev1.Service) {}, pods, "1"), "Members:["+plainEnd+" NoNodePort")
	expectEnd(t, translated(func(s *corev1.Service) {
		port(s)
		s.Spec.ExternalTrafficPolicy, s.Spec.HealthCheckNodePort = corev1.ServiceExternalTrafficPolicyLocal, 31000
	}, pods, "1", "2 cordoned", "3 unready", "4"), "Monitor:{Kind:http Port:31000 Path:/healthz Interval:0s} "+
		"Members:[{Addr:10.9.0.1:30080 Draining:true} {Addr:10.9.0.2:30080 Draining:false}]}] SourceRanges:[] Affinity:0s IdleTimeout:0s}")
}
