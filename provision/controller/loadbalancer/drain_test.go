package loadbalancer

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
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
	removed.Annotations = map[string]string{"drover.io/excluded": "true"} // it was cordoned before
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
			want = from.drainNodes(want, ltm.State{Ports: []ltm.PortState{{Protocol: ltm.TCP, Port: 80, Members: []ltm.MemberState{{Addr: first, Up: true}, c.second}}}})
			if got := want.Ports[0].Members; len(got) == 0 || got[0] != (ltm.Member{Addr: first, Draining: c.drains}) {
				t.Errorf("%s, %s: %v", kind, name, got)
			}
		}
	}
}

// drainedOf returns what is wanted of a pool with these pods if those named in drained are on drained nodes, and the
// device has those named in up.
func drainedOf(pods, drained, up []string) (backends, ltm.Service) {
	from := backends{kind: lbconfig.Pods, slices: []*slice{slimSlice(newSlice("web", pods...))}, gated: map[types.UID]*pod{}, drained: map[string]*node{}}
	for _, e := range from.slices[0].endpoints {
		from.gated[e.uid] = &pod{closed: !e.ready}
	}
	for _, n := range drained {
		from.drained["node-"+n] = &node{}
	}
	has := ltm.PortState{Protocol: ltm.TCP, Port: 80}
	for _, n := range up {
		has.Members = append(has.Members, ltm.MemberState{Addr: netip.MustParseAddrPort("10.0.0." + n + ":8080"), Up: true})
	}
	want, _ := translate(newService("web"), from)
	return from, from.drainNodes(want, ltm.State{Ports: []ltm.PortState{has}})
}

// Else one pod would get all the traffic, while its disruption budget counts the others as healthy.
func TestADrainLeavesHalfOfAPool(t *testing.T) {
	first := netip.MustParseAddrPort("10.0.0.1:8080")
	for pods, drain := range map[string]bool{"1 2 3": false, "1 2 3 4": true} {
		if _, want := drainedOf(strings.Fields(pods), []string{"1", "2"}, strings.Fields(pods)); drains(want, first) != drain {
			t.Errorf("of the pods %s: %v", pods, want.Ports[0].Members)
		}
	}
}

// The rollout of a DaemonSet does not wait for the end of a node's maintenance, unless the pool needs its pod.
func TestNoGateOnADrainedNode(t *testing.T) {
	for up, opens := range map[string]bool{"3": true, "": false} {
		from, want := drainedOf([]string{"1 unready", "2 unready", "3"}, []string{"1"}, strings.Fields(up))
		serving := ltm.PortState{Protocol: ltm.TCP, Port: 80, Members: []ltm.MemberState{{Up: true}}}
		if open := from.arrivals(newService("web"), want, ltm.State{Ports: []ltm.PortState{serving}}); open["web-1"] != opens || open["web-2"] {
			t.Errorf("with %q up, the gates that open: %v", up, open)
		}
	}
}
