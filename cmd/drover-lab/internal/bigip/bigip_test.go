package bigip

import (
	"crypto/x509"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/droverctl/drover/cmd/drover-lab/internal/bigip/traffic"
	"github.com/droverctl/drover/examples/lab"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

func TestTheExamplesCASignsTheCertificate(t *testing.T) {
	made, err := certificate("f5-a", netip.MustParseAddr("10.90.0.5"))
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(made.Certificate[0])
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(lab.BigIPCA))
	for name, want := range map[string]bool{"10.90.0.5": true, "f5-a": true, "10.90.0.6": false} {
		if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: name}); (err == nil) != want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestTranslation(t *testing.T) {
	d := bigiptest.New(bigiptest.Options{})
	for _, r := range [][2]string{
		{"ltm/pool", `{"name":"p","monitor":"min 1 of { /Common/tcp_half_open /Common/gateway_icmp }","serviceDownAction":"reset","reselectTries":2,"members":[
			{"name":"10.0.0.1:80"},{"name":"10.0.0.2:80","session":"user-disabled"},{"name":"10.0.0.3:80"},{"name":"10.0.0.4:80"},
			{"name":"10.0.0.5:80","session":"user-disabled","state":"user-down"}]}`},
		{"ltm/rule", `{"name":"r","apiAnonymous":"when CLIENT_ACCEPTED { reject }"}`},
		{"ltm/virtual", `{"name":"v","destination":"192.0.2.1:80","ipProtocol":"tcp","source":"10.0.0.0/8","pool":"p","profiles":["tcp"],
			"rules":["/Common/r"],"persist":[{"name":"source_addr"}]}`},
	} {
		if _, err := d.Do("POST", r[0], r[1]); err != nil {
			t.Fatal(err)
		}
	}
	for member, up := range map[string]bool{"1": true, "2": true, "3": false, "5": true} {
		d.SetHealth("/Common/p", "/Common/10.0.0."+member+":80", up)
	}
	got, err := trafficOf(d.Config())
	if err == nil || !strings.Contains(err.Error(), "/Common/v: the lab runs no iRules") {
		t.Errorf("got %v", err)
	}
	want := traffic.Config{
		Virtuals: []traffic.Virtual{{
			Name: "/Common/v", Destination: netip.MustParseAddrPort("192.0.2.1:80"), Protocol: "tcp", Source: netip.MustParsePrefix("10.0.0.0/8"),
			Pool: "/Common/p", Disabled: true, KeepSource: true, Persistence: 3 * time.Minute, IdleTimeout: 5 * time.Minute,
		}},
		Pools: []traffic.Pool{{Name: "/Common/p", ResetWhenDown: true, ReselectTries: 2, Members: []traffic.Member{
			{State: traffic.Up}, {State: traffic.Draining}, {State: traffic.Down}, {State: traffic.Offline}, {State: traffic.Offline},
		}}},
	}
	addresses := cmpopts.EquateComparable(netip.AddrPort{}, netip.Prefix{})
	if diff := cmp.Diff(want, got, addresses, cmpopts.IgnoreFields(traffic.Member{}, "Name", "Address")); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	watch := traffic.Watch{Pool: "/Common/p", Member: "/Common/10.0.0.1:80", Address: netip.MustParseAddrPort("10.0.0.1:80"), MayFail: 1, Monitors: []traffic.Monitor{
		{Kind: "tcp", Interval: 5 * time.Second, Timeout: 16 * time.Second}, {Kind: "icmp", Interval: 5 * time.Second, Timeout: 16 * time.Second},
	}}
	if diff := cmp.Diff(watch, watchesOf(d.Config())[0], addresses); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
