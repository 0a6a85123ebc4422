package ltm

import (
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/sim/bigiptest"
)

func withHTTP(s Service) Service {
	for i := range s.Ports {
		s.Ports[i].HTTP = true
	}
	return s
}

// expectProfiles syncs a Service, compares the profiles of web()'s virtual server, and expects no further write.
func (b *bench) expectProfiles(s Service, want string) {
	b.Helper()
	b.resync(s)
	got := slices.Sorted(slices.Values(b.device.Config().Virtuals[b.poolName()].Profiles))
	if text := strings.ReplaceAll(strings.Join(got, " "), b.poolName(), "@"); text != want {
		b.Errorf("the profiles are %s, want %s", text, want)
	}
	b.expectWrites(func() {
		b.resync(s)
		b.restart()
		b.resync(s)
	})
}

func TestAnHTTPProfileComesAndGoes(t *testing.T) {
	b := newBench(t, usual())
	b.sync(web(1))
	plain := b.device.Dump()
	b.expectProfiles(withHTTP(web(1)), "/Common/tcp @_requests")
	b.expectProfiles(withHTTP(elaborate(1)), "@_idle @_requests") // its UDP port gets none
	if b.expectProfiles(web(1), "/Common/tcp"); b.device.Dump() != plain {
		t.Errorf("got:\n%s\nwant:\n%s", b.device.Dump(), plain)
	}
}

func TestAnHTTPProfileOfOthersStays(t *testing.T) {
	b := newBench(t, usual())
	b.expectProfiles(withHTTP(web(1)), "/Common/tcp @_requests")
	b.do("PATCH", webVirtual, `{"profiles":["/Common/tcp","/Common/websocket","/Common/http"]}`)
	for _, s := range []Service{withHTTP(web(1)), web(1), withHTTP(web(1))} {
		b.expectProfiles(s, "/Common/http /Common/tcp /Common/websocket")
	}
	b.do("PATCH", webVirtual, `{"profiles":["/Common/tcp","/Common/clientssl"]}`)
	b.expectProfiles(withHTTP(web(1)), "/Common/clientssl /Common/tcp @_requests")
}

// expectTraffic sets the counters of each of a device's virtual servers to n times 1, 2, 3, 4 and 5, and reads them.
func (b *bench) expectTraffic(device *bigiptest.Device, n int64, want Traffic) {
	b.Helper()
	for name := range device.Config().Virtuals {
		device.SetStats(name, "", bigiptest.Stats{Connections: n, TotalConnections: 2 * n, Requests: 3 * n, BytesIn: 4 * n, BytesOut: 5 * n})
	}
	got, err := b.Stats(b.Context())
	if err != nil || len(got) != 1 || got[Key{"shop", "web"}] != want {
		b.Errorf("got %v, %v, want %v", got, err, want)
	}
}

func TestStatsSumTheVirtualServersOfAService(t *testing.T) {
	b := newBench(t, usual())
	b.addOthers()
	b.sync(elaborate(1))
	b.expectTraffic(b.device, 100, Traffic{Open: 400})
	b.expectTraffic(b.device, 101, Traffic{404, 8, 0, 16, 20, false})
	b.sync(withHTTP(elaborate(1)))
	b.expectTraffic(b.device, 1, Traffic{4, 16, 6, 32, 40, true})
}

func TestTotalsNeitherFallNorJump(t *testing.T) {
	b := newPair(t, bigiptest.PairOptions{})
	b.sync(withHTTP(from(web(1), "10.8.0.0/16", "10.9.0.0/16")))
	b.expectTraffic(b.device, 100, Traffic{Open: 200, HTTP: true})
	b.expectTraffic(b.device, 101, Traffic{202, 4, 6, 8, 10, true})
	b.sync(withHTTP(from(web(1), "10.8.0.0/16")))
	b.expectTraffic(b.device, 102, Traffic{102, 6, 9, 12, 15, true})
	b.device.Failover()
	b.must(b.Load(t.Context()))
	b.expectTraffic(b.peer, 900, Traffic{900, 6, 9, 12, 15, true})
	b.expectTraffic(b.peer, 901, Traffic{901, 8, 12, 16, 20, true})
}
