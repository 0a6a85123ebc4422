package desired

import (
	"context"
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/kubernetes/calico"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

// objects simulates an API with these objects.
type objects map[string]*unstructured.Unstructured

func (o objects) Get(_ context.Context, ref kube.Ref) (*unstructured.Unstructured, error) {
	return o[ref.Key.String()], nil
}

func passwordSecret(data map[string]any) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "Secret", "metadata": map[string]any{"namespace": "kube-system", "name": "drover-bgp"}, "data": data,
	}}
}

// A password that a BGPPeer uses stays, whether the inventory changes it or omits it. Otherwise all hosts would lose
// their sessions with all BIG-IPs at once.
func TestAPasswordInUseStays(t *testing.T) {
	want := passwordSecret(map[string]any{"f5-a": "bmV3", "f5-d": "bmV3"})
	signed := calico.PeerOf(inventory.BigIP{Name: "any", Password: inventory.NewSecret("any")})
	there := objects{
		"Secret kube-system/drover-bgp": passwordSecret(map[string]any{"f5-a": "b2xk", "f5-b": "Yg==", "f5-c": "Yw==", "f5-d": "ZA=="}),
		"BGPPeer drover-f5-a":           signed, "BGPPeer drover-f5-b": signed, "BGPPeer drover-f5-d": {},
	}
	got, err := withKeptPasswords(t.Context(), there, want)
	if err != nil {
		t.Fatal(err)
	}
	// f5-c has no sessions, and those of f5-d have no password.
	if d := cmp.Diff(map[string]any{"f5-a": "b2xk", "f5-b": "Yg==", "f5-d": "bmV3"}, got.Object["data"]); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
	if len(want.Object["data"].(map[string]any)) != 2 {
		t.Error("what is wanted was changed itself")
	}
	if got, err := withKeptPasswords(t.Context(), objects{}, want); err != nil || got != want {
		t.Errorf("without a Secret there: %v, %v", got, err)
	}
}

// An apply neither removes the password of a session nor adds one.
func TestAPasswordThatIsNotGivenStays(t *testing.T) {
	peer := func(password map[string]any) *unstructured.Unstructured {
		spec := map[string]any{"peerIP": "10.90.0.5"}
		if password != nil {
			spec["password"] = password
		}
		return &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "crd.projectcalico.org/v1", "kind": "BGPPeer", "metadata": map[string]any{"name": "drover-f5-a"}, "spec": spec,
		}}
	}
	password := map[string]any{"secretKeyRef": map[string]any{"name": "drover-bgp", "key": "f5-a"}}
	for name, c := range map[string]struct {
		there objects
		want  *unstructured.Unstructured
	}{
		"there with one":    {objects{"BGPPeer drover-f5-a": peer(password)}, peer(password)},
		"there without one": {objects{"BGPPeer drover-f5-a": peer(nil)}, peer(nil)},
		"not there":         {objects{}, peer(nil)},
	} {
		wanted := []*unstructured.Unstructured{peer(nil), peer(password)}
		for _, w := range wanted[:1+len(c.there)] { // a new peer is as the inventory says
			got, err := withKeptPassword(t.Context(), c.there, w)
			if err != nil {
				t.Fatal(err)
			}
			if d := cmp.Diff(c.want, got); d != "" {
				t.Errorf("%s: (-want +got)\n%s", name, d)
			}
		}
	}
}

func TestOnlyANewMeshGetsAPassword(t *testing.T) {
	mesh, reflectors := calico.Configuration(calico.Network{}), calico.Configuration(calico.Network{RouteReflectors: []string{"a"}})
	unsigned := mesh.DeepCopy()
	unstructured.RemoveNestedField(unsigned.Object, calico.MeshPasswordField()...)
	for name, c := range map[string]struct {
		have, wanted *unstructured.Unstructured
		signed       bool
	}{
		"a new cluster":            {nil, mesh, true},
		"a mesh with a password":   {mesh, mesh, true},
		"a mesh without one":       {unsigned, mesh, false},
		"back from the reflectors": {reflectors, mesh, true},
		"on to the reflectors":     {mesh, reflectors, false},
	} {
		got, err := withKeptMeshPassword(t.Context(), objects{"BGPConfiguration default": c.have}, c.wanted)
		if err != nil || calico.HasPassword(got) != c.signed {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

// Calico takes a moment to notice a new password. Until then the old session is still up.
func TestASessionFromBeforeAChangeProvesNothing(t *testing.T) {
	f5, other := netip.MustParseAddr("10.90.0.5"), netip.MustParseAddr("10.90.0.6")
	session := func(state bgp.State, since string) []bgp.Session {
		return []bgp.Session{{Peer: f5, State: state, Uptime: since}, {Peer: other, State: bgp.Connect}}
	}
	before := session(bgp.Established, "10:00:00")
	for name, c := range map[string]struct {
		now  []bgp.Session
		want bool
	}{
		"still the old one":         {before, false},
		"the old one, a second off": {session(bgp.Established, "09:59:59"), false},
		"down":                      {session(bgp.Connect, "10:05:00"), false},
		"not configured":            {nil, false},
		"up again":                  {session(bgp.Established, "10:05:02"), true},
	} {
		if got := allNew(before, c.now, func(s bgp.Session) bool { return s.Peer == f5 }); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
	hosts := hostSessions{"n1": before, "n2": session(bgp.Connect, "10:00:00")}
	if d := cmp.Diff([]string{"n1"}, hosts.onlyWith(f5, other)); d != "" {
		t.Errorf("hosts that would lose their last session (-want +got):\n%s", d)
	}
}
