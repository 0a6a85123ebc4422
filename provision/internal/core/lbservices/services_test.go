package lbservices

import (
	"encoding/pem"
	"net"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

func address(n byte) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, n}) }

func device(name, url, partition string, first, last byte) lbconfig.Device {
	return lbconfig.Device{Name: name, Partition: partition, Units: []lbconfig.Unit{{URL: url}}, Ranges: []lbconfig.Range{{First: address(first), Last: address(last)}}}
}

func TestChangesOfTheInventory(t *testing.T) {
	live := []lbconfig.Device{device("a", "https://a", "p", 10, 19)}
	services := []Service{{Addresses: []netip.Addr{address(12)}}}
	for name, test := range map[string]struct {
		wanted        lbconfig.Device
		kept, refused bool
	}{
		"the same":             {wanted: live[0]},
		"another one":          {wanted: device("b", "https://b", "p", 20, 29), kept: true},
		"renamed and moved":    {wanted: device("b", "https://b", "p", 5, 15)},
		"without free ones":    {wanted: device("a", "https://a", "p", 12, 12)},
		"without the address":  {wanted: device("a", "https://a", "p", 13, 19), refused: true},
		"renamed, new ranges":  {wanted: device("b", "https://a", "p", 20, 29), refused: true},
		"in another partition": {wanted: device("a", "https://a", "q", 10, 19), refused: true},
	} {
		wanted := []lbconfig.Device{test.wanted}
		kept, err := len(omitted(live, wanted)) == 1, stranded(services, live, wanted)
		if kept != test.kept || (err != nil) != test.refused {
			t.Errorf("%s: the live one is kept: %t; refusal: %v", name, kept, err)
		}
	}
}

func TestAnAddressStaysOnItsBigIP(t *testing.T) {
	a, b := device("a", "https://a", "p", 10, 19), device("b", "https://b", "p", 20, 29)
	services := []Service{{Addresses: []netip.Addr{address(19), address(20)}}}
	for name, wanted := range map[string][]lbconfig.Device{
		"moved":  {device("a", "https://a", "p", 10, 18), device("b", "https://b", "p", 19, 29)},
		"merged": {device("a", "https://a", "p", 10, 29)},
	} {
		if stranded(services, []lbconfig.Device{a, b}, wanted) == nil {
			t.Errorf("%s: it is not refused", name)
		}
	}
}

// The user may not save, and the first run is cut off before the last node is deleted.
func TestRemovalIsFinished(t *testing.T) {
	f5 := bigiptest.New(bigiptest.Options{AssumeUp: true})
	f5.AddPartition("p")
	f5.AddUser("drover", "password", bigiptest.Manager, "p")
	server := httptest.NewTLSServer(f5)
	defer server.Close()
	d := device("a", server.URL, "p", 10, 19)
	d.Units[0].User, d.Units[0].Password = "drover", "password"
	d.Units[0].CA = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	access := &cluster.Client{Masters: cluster.Masters{{Name: "m1", Dial: new(net.Dialer).DialContext}}}
	err := with(t.Context(), access.Masters, d, "uid", func(b *ltm.Balancer) error {
		members := []ltm.Member{{Addr: netip.MustParseAddrPort("10.100.0.1:80")}}
		_, err := b.Sync(t.Context(), ltm.Service{Namespace: "shop", Name: "web", Address: address(10), Ports: []ltm.Port{{Protocol: ltm.TCP, Port: 80, Members: members}}})
		f5.FailWrite(4, false) // after the virtual server, the pool and the monitor
		_ = b.Remove(t.Context(), "shop", "web")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	step := Removed(d, "uid", nil)
	expect := func(want string) {
		t.Helper()
		if got, err := step.ReadState(t.Context(), resource.Observation{Cluster: access}); err != nil || got["services"] != want {
			t.Fatalf("got %v, %v; want %q", got, err, want)
		}
	}
	expect("1 unused node")
	var note string
	err = step.Perform(t.Context(), resource.Env{Cluster: access, Note: func(text string) { note = text }}, plan.Change{})
	if err != nil || !strings.Contains(note, "cannot save") {
		t.Errorf("got %v and the note %q", err, note)
	}
	expect("none, but that may not be saved")
}

func TestFaults(t *testing.T) {
	c := &inventory.Cluster{BigIPs: []inventory.BigIP{{Name: "a", Services: &inventory.Services{
		Addresses: []inventory.AddressRange{{First: address(10), Last: address(19)}},
	}}}}
	now := time.Now()
	old, has := now.Add(-time.Minute), []netip.Addr{address(10)}
	event := func(kind, bigIP string) corev1.Event {
		return corev1.Event{Type: kind, Message: "no login", InvolvedObject: corev1.ObjectReference{Name: lbconfig.SecretName, FieldPath: bigIP}}
	}
	bad, good := event(corev1.EventTypeWarning, "a"), event(corev1.EventTypeNormal, "a")
	one := func(s Service) Found {
		s.Key = ltm.Key{Namespace: "shop", Name: "web"}
		return Found{Services: []Service{s}}
	}
	for name, test := range map[string]struct {
		found Found
		want  string
	}{
		"served":           {one(Service{Created: old, Addresses: has}), ""},
		"new":              {one(Service{Created: now}), ""},
		"no address":       {one(Service{Created: old, warning: "all are taken"}), "Service shop/web: it has no address on a; fix: see to the controller's last warning: all are taken"},
		"its own mistake":  {one(Service{Created: old, trouble: metav1.Condition{Reason: lbconfig.ReasonRefused}}), ""},
		"and a second one": {one(Service{Created: old, trouble: metav1.Condition{Reason: "NoMemberUp"}}), ""},
		"held by us":       {one(Service{Created: old, Deleted: old, finalizers: []string{lbconfig.Finalizer}}), "Service shop/web: it is deleted"},
		"held by them":     {one(Service{Created: old, Deleted: old, finalizers: []string{"example.net/x"}}), ""},
		"omitted":          {Found{Omitted: []string{"b"}}, "b: the controller goes on"},
		"unusable":         {Found{Unusable: unusable([]corev1.Event{good, bad, event(corev1.EventTypeNormal, "b")})}, "a: the controller cannot use it"},
		"not synced":       {Found{Unusable: unusable([]corev1.Event{event(corev1.EventTypeWarning, "a"+lbconfig.SyncSuffix), good})}, "a: its standby unit lacks"},
		"usable again":     {Found{Unusable: unusable([]corev1.Event{bad, good})}, ""},
	} {
		got := strings.Join(test.found.Faults(c, now), "\n")
		if !strings.HasPrefix(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
