package preflight

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
)

// far puts a gateway between a host and the others.
func (w *world) far(name string) {
	far, _ := w.c.Host(name)
	for _, h := range w.c.Hosts() {
		if h.Name != name {
			w.routes(name, fmt.Sprint(h.Address, " via 10.90.0.1 dev eth0"))
			w.routes(h.Name, fmt.Sprint(far.Address, " via 10.90.0.1 dev eth0"))
		}
	}
}

// farBigIP adds a BIG-IP that n2 reaches through a gateway. Its subnets are those of the named hosts.
func (w *world) farBigIP(members inventory.Members, near ...string) {
	f5 := inventory.BigIP{Name: "f5-far", PeerAddress: netip.MustParseAddr("10.90.0.9"), NoPassword: true, Services: &inventory.Services{Members: members}}
	for _, name := range near {
		h, _ := w.c.Host(name)
		f5.Subnets = append(f5.Subnets, netip.PrefixFrom(h.Address, 32))
	}
	w.c.BigIPs = append(w.c.BigIPs, f5)
	w.routes("n2", "10.90.0.9 via 10.90.0.1 dev eth0")
}

func TestWhomAGatewayStops(t *testing.T) {
	joined := func(w *world) { w.far("n2"); w.member("m1"); w.member("n2") }
	for name, c := range map[string]struct {
		change       func(*world)
		waived, want string
	}{
		"waived":                      {func(w *world) { w.far("n2") }, "n2", ""},
		"waived for another":          {func(w *world) { w.far("n2") }, "n1", "n2"},
		"a waived master":             {func(w *world) { w.far("m1") }, "m1", ""},
		"to a member":                 {joined, "", "n1"},
		"to a waived member":          {joined, "n2", ""},
		"to a host that joins later":  {func(w *world) { w.far("n2"); delete(w.f, "n2") }, "", ""},
		"several next hops":           {func(w *world) { w.routes("n2", "10.90.0.0/28\n\tnexthop via inet6 fe80::1 dev eth0") }, "", "n2"},
		"a route with a worse metric": {func(w *world) { w.routes("n2", "10.90.0.0/24 via 10.90.0.1 metric 9") }, "", ""},
	} {
		w := well()
		c.change(w)
		w.c.Preflight.Waivers = []inventory.Waiver{{Check: gatewayCheck, Hosts: []string{c.waived}, Reason: "it routes"}}
		var stopped []string
		for _, p := range w.check() {
			if p.Stops() {
				stopped = append(stopped, p.Host)
			}
		}
		if got := strings.Join(stopped, " "); got != c.want {
			t.Errorf("%s: it stops %q, want %q", name, got, c.want)
		}
	}
}
