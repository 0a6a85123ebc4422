package ltm

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

func TestAllThatAServiceHasReachesTheDevice(t *testing.T) {
	for _, version := range []string{"13.1.0", "17.1.1"} {
		b := newBench(t, bigiptest.Options{Version: version, AssumeUp: true})
		b.sync(web(1, 2))
		plain := b.device.Dump()
		if result := b.sync(elaborate(1, 2)); !result.Exists || len(result.Ports) != 2 || len(result.Ports[1].Virtuals) != 2 {
			t.Errorf("got %+v", result)
		}
		config := b.device.Config()
		var got []string
		for _, v := range config.Virtuals {
			m := config.Monitors[config.Pools[v.Pool].Monitors[0]]
			got = append(got, fmt.Sprintln(v.Protocol, v.Destination, v.Source, v.SNAT, v.Persistence, v.IdleTimeout, m.Type, m.Port, m.Timeout, strings.Fields(m.Send)))
		}
		if slices.Sort(got); strings.Join(got, "") != `tcp 192.0.2.10:80 10.8.0.0/16 none 3h0m0s 1h0m0s http 31000 7s [GET /healthz?full HTTP/1.0]
tcp 192.0.2.10:80 10.9.0.0/16 none 3h0m0s 1h0m0s http 31000 7s [GET /healthz?full HTTP/1.0]
udp 192.0.2.10:80 10.8.0.0/16 none 3h0m0s 1h0m0s gateway-icmp 0 4s []
udp 192.0.2.10:80 10.9.0.0/16 none 3h0m0s 1h0m0s gateway-icmp 0 4s []
` {
			t.Errorf("got %s", got)
		}
		b.restart()
		b.expectWrites(func() { b.sync(elaborate(1, 2)) })
		if b.sync(web(1, 2)); b.device.Dump() != plain {
			t.Errorf("got:\n%s\nwant:\n%s", b.device.Dump(), plain)
		}
	}
}

func TestIPv6WithoutAMonitor(t *testing.T) {
	b := newBench(t, bigiptest.Options{})
	b.do("POST", "ltm/node", `{"name":"/k8s/fd00::2"}`)
	before := b.device.Dump()
	s := Service{Namespace: "shop", Name: "web", Address: netip.MustParseAddr("2001:db8::1"), Ports: []Port{{
		Protocol: TCP, Port: 80, Monitor: Monitor{Kind: MonitorNone},
		Members: []Member{{Addr: netip.MustParseAddrPort("[fd00::1]:80")}, {Addr: netip.MustParseAddrPort("[fd00::2]:80")}},
	}}}
	if result := b.sync(s); !result.Exists || result.Address != s.Address || result.Again != 0 {
		t.Errorf("got %+v", result)
	}
	s.Ports[0].Members = s.Ports[0].Members[:1]
	if result := b.resync(s); len(result.Ports[0].Members) != 1 {
		t.Errorf("got %+v", result)
	}
	if b.must(b.Remove(t.Context(), "shop", "web")); b.device.Dump() != before {
		t.Errorf("left: %s", b.device.Dump())
	}
}

func TestInvalidServicesWriteNothing(t *testing.T) {
	b := newBench(t, usual())
	for text, spoil := range map[string]func(*Service){
		"DNS labels":  func(s *Service) { s.Name = "a_b" },
		"no address":  func(s *Service) { s.Address = netip.Addr{} },
		"no ports":    func(s *Service) { s.Ports = nil },
		"TCP and UDP": func(s *Service) { s.Ports[0].Protocol = "SCTP" },
		"URL-encoded": func(s *Service) { s.Ports[0].Monitor.Path = "/\r\nDELETE /" },
	} {
		s := web(1)
		spoil(&s)
		b.expectWrites(func() { b.refused(s, text) })
	}
}

func (b *bench) admits(client string) bool {
	for _, v := range b.device.Config().Virtuals {
		if v.Source.Contains(netip.MustParseAddr(client)) {
			return true
		}
	}
	return false
}

func TestSourceRangesFailClosed(t *testing.T) {
	b := newBench(t, usual())
	b.sync(web(1))
	b.onRequest(func(*http.Request) {
		if !b.admits("10.8.0.1") {
			t.Error("a client that is wanted throughout was shut out")
		}
	})
	written := b.writes(func() { b.sync(from(web(1, 2), "10.8.0.0/16", "10.9.0.0/16")) })
	if want := "PATCH " + webVirtual + ` {"source":"10.8.0.0/16"}`; written[0] != want {
		t.Errorf("written: %v, want first %s", written, want)
	}
	b.onRequest(func(*http.Request) {
		if !b.admits("10.8.0.1") || b.admits("11.0.0.1") {
			t.Errorf("the virtual servers are %+v", b.device.Config().Virtuals)
		}
	})
	for _, ranges := range [][]string{{"10.7.0.0/16", "10.8.0.1/24"}, {"10.0.0.0/8"}, {"10.8.0.0/24", "10.8.0.0/24", "fd00::/8"}} {
		if !b.sync(from(web(1, 2), ranges...)).Exists {
			t.Errorf("%v does not exist", ranges)
		}
	}
	b.before.Store(nil)
	if b.refused(from(web(1, 2), "fd00::/8"), "no client gets through").Exists || b.admits("10.8.0.1") {
		t.Error("ranges of the other family admit a client")
	}
}

func TestAVirtualServerThatCannotBeNarrowedIsDeleted(t *testing.T) {
	b := newBench(t, usual())
	b.sync(web(1))
	b.do("POST", "ltm/virtual", `{"name":"/k8s/theirs","destination":"/k8s/192.0.2.10:80","ipProtocol":"tcp","source":"10.8.0.0/16"}`)
	if b.refused(from(web(1), "10.8.0.0/16"), "illegally shares").Exists || b.admits("11.0.0.1") {
		t.Error("it is open to all")
	}
}

func TestPainOneBadObjectBlocksAllUpdates(t *testing.T) {
	b := newBench(t, usual())
	b.device.Refuse("_bad_", "_udp_")
	b.refused(named("bad", 11, web(1)), "is refused")
	s := elaborate(1, 2)
	slices.Reverse(s.Ports) // the one that is refused comes first
	b.refused(s, "is refused")
	b.expectMembers(1, 2)
	if !b.sync(named("api", 12, web(1))).Exists {
		t.Error("it does not exist")
	}
	b.device.Refuse()
	b.sync(named("bad", 11, web(1)))
}

func TestNothingIsRemovedOrForgottenWhileTheDeviceRestarts(t *testing.T) {
	b := newBench(t, usual())
	b.sync(web(1, 2))
	b.device.Restart(time.Minute)
	b.expectWrites(func() {
		for _, phase := range bigiptest.RestartPhases() {
			_, syncing := b.Sync(t.Context(), web(2, 3))
			for _, err := range []error{syncing, b.Load(t.Context()), b.Remove(t.Context(), "shop", "web"), New(b.clients, "k8s", "cluster-1", Options{}).Load(t.Context())} {
				if !errors.Is(err, icontrol.ErrUnavailable) || len(b.Services()) != 1 {
					t.Errorf("%s: got %v and %+v", phase, err, b.Services())
				}
			}
			b.pass(time.Minute)
		}
		b.device.ExpireTokens()
		b.resync(web(1, 2))
	})
}

func TestLoadNeedsThePartition(t *testing.T) {
	b := newBench(t, usual())
	b.do("PATCH", "auth/partition/k8s", `{"defaultRouteDomain":2}`)
	b.refused(web(1), "route domain 2")
	b.do("DELETE", "auth/partition/k8s", "")
	b.refused(web(1), "the partition k8s does not exist")
}

func TestLoadDoesNotUndoWhatSyncLearnsMeanwhile(t *testing.T) {
	b := newBench(t, usual())
	b.sync(web(1))
	b.onRequest(func(r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/virtual-address") {
			_, _ = b.Sync(t.Context(), web(1, 2))
		}
	})
	b.must(b.Load(t.Context()))
	b.sync(web(1))
	b.expectMembers(1)
}

// many returns n Services of ten members.
func many(n int) []Service {
	var all []Service
	for i := range n {
		s := web()
		s.Name, s.Address = fmt.Sprint("s", i), netip.AddrFrom4([4]byte{198, 18, byte(i >> 8), byte(i)})
		for m := range 10 {
			s.Ports[0].Members = append(s.Ports[0].Members, Member{Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, byte(i >> 8), byte(i), byte(m + 1)}), 80)})
		}
		all = append(all, s)
	}
	return all
}

func TestPainARestartWipesThePartitionOrGivesOtherAddresses(t *testing.T) {
	b := newBench(t, usual())
	all := many(5)
	if tiertest.IsSoak() {
		all = many(1000)
	}
	for _, s := range all {
		b.sync(s)
	}
	b.restart()
	requests := b.device.Requests()
	b.expectWrites(func() {
		b.must(b.Load(t.Context()))
		for _, s := range all {
			if result := b.sync(s); !result.Exists || result.Address != s.Address {
				t.Fatalf("got %+v", result)
			}
		}
		b.must(b.Save(t.Context()))
	})
	if requests = b.device.Requests() - requests; requests != 16 || len(b.Services()) != len(all) {
		t.Errorf("%d requests, %d Services", requests, len(b.Services()))
	}
}

func TestPainAChangeTakesLongerTheMoreServicesThereAre(t *testing.T) {
	b := newBench(t, usual())
	for _, s := range append(many(3), web(1)) {
		b.sync(s)
	}
	requests := b.device.Requests()
	if b.sync(web(1, 2)); b.device.Requests()-requests != 3 {
		t.Errorf("%d requests, want the pool, the failover status and the write", b.device.Requests()-requests)
	}
}

func TestConcurrentCalls(t *testing.T) {
	b := newBench(t, usual())
	empty := b.device.Dump()
	check := func(_ any, err error) {
		if err != nil {
			t.Error(err)
		}
	}
	var all sync.WaitGroup
	for i := range byte(6) {
		all.Go(func() {
			name := fmt.Sprint("s", i)
			for n := 1; n < 6; n++ {
				check(b.Sync(t.Context(), named(name, 100+i, web(n, n+1))))
			}
			check(nil, b.Remove(t.Context(), "shop", name))
		})
	}
	all.Go(func() {
		for range 10 {
			check(b.Services(), b.Load(t.Context()))
			check(b.Taken(), b.Save(t.Context()))
			check(b.Stats(t.Context()))
		}
	})
	all.Wait()
	b.must(b.Load(t.Context()))
	if b.must(b.Save(t.Context())); b.device.Dump() != empty {
		t.Errorf("left: %s", b.device.Dump())
	}
}
