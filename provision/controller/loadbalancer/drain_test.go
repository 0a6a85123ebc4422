package loadbalancer

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/droverctl/drover/provision/internal/lbconfig"
	"github.com/droverctl/drover/provision/internal/ltm"
)

// drainedNode returns node-N as kube.Client.DrainMembers leaves it.
func drainedNode(n string) *corev1.Node {
	node := newNode(n + " cordoned")
	node.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: "drover-bigip-drain"}}
	return node
}

func TestMembersOfADrainedNode(t *testing.T) {
	w := newWorld(t, 1)
	put(w, w.admin.CoreV1().Nodes(), newNode("2 cordoned"))
	w.endpoints("web", "1", "2", "3")
	w.start().expose("web")
	w.awaitServed(0, "192.0.0.1:80>1,2,3")
	w.stop()
	w.timing.reload = time.Hour // only the watch brings the changes
	w.lead()
	put(w, w.admin.CoreV1().Nodes(), drainedNode("1"))
	w.awaitServed(0, "192.0.0.1:80>-1,2,3")
	put(w, w.admin.CoreV1().Nodes(), newNode("1"))
	w.awaitServed(0, "192.0.0.1:80>1,2,3")
}

func TestADrainEmptiesNoPool(t *testing.T) {
	removed := drainedNode("1") // as by `drover node remove`
	removed.Labels = map[string]string{corev1.LabelNodeExcludeBalancers: "true"}
	removed.Annotations = map[string]string{"drover.io/leaving": "true", "drover.io/excluded": "true"}
	for kind, format := range map[lbconfig.Members]string{lbconfig.Pods: "10.0.0.%d:8080", lbconfig.Nodes: "10.9.0.%d:30080"} {
		for name, c := range map[string]struct {
			pods   []string
			second ltm.MemberState // on the device
			drains bool
		}{
			"another is up":      {[]string{"1", "2"}, ltm.MemberState{Up: true}, true},
			"the other is down":  {[]string{"1", "2"}, ltm.MemberState{Down: true}, false},
			"the other ends":     {[]string{"1", "2 terminating"}, ltm.MemberState{Up: true}, false},
			"the other has gone": {[]string{"1"}, ltm.MemberState{Up: true}, false},
		} {
			first := netip.MustParseAddrPort(fmt.Sprintf(format, 1))
			c.second.Addr = netip.MustParseAddrPort(fmt.Sprintf(format, 2))
			from := backends{
				kind: kind, slices: []*slice{slimSlice(newSlice("web", c.pods...))},
				nodes: []*node{slimNode(removed), slimNode(newNode("2"))}, drained: map[string]*node{"node-1": slimNode(removed)},
			}
			want, _ := translate(newService("web", func(s *corev1.Service) {
				s.Spec.Ports[0].NodePort, s.Spec.ExternalTrafficPolicy = 30080, corev1.ServiceExternalTrafficPolicyLocal
			}), from)
			from.drainNodes(&want, ltm.State{Ports: []ltm.PortState{{Protocol: ltm.TCP, Port: 80, Members: []ltm.MemberState{{Addr: first, Up: true}, c.second}}}})
			if got := want.Ports[0].Members; len(got) == 0 || got[0] != (ltm.Member{Addr: first, Draining: c.drains}) {
				t.Errorf("%s, %s: %v", kind, name, got)
			}
		}
	}
}

// The rollout of a DaemonSet does not wait for the end of a node's maintenance.
func TestNoGateOnADrainedNode(t *testing.T) {
	from := backends{
		kind: lbconfig.Pods, slices: []*slice{slimSlice(newSlice("web", "1 unready", "2 unready"))},
		gated: map[types.UID]*pod{"web-1": {closed: true}, "web-2": {closed: true}}, drained: map[string]*node{"node-1": {}},
	}
	if up := from.arrivals(newService("web"), ltm.State{}); !up["web-1"] || up["web-2"] {
		t.Errorf("the gates that open: %v", up)
	}
}
