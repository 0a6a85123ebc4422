package loadbalancer

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/watch"

	"github.com/droverctl/drover/provision/bigiptest"
	"github.com/droverctl/drover/provision/internal/lbconfig"
)

// BenchmarkThousandServices has 1,000 Services of 10 members, on a device that takes 40 ms for a write, two at a
// time. It restarts the loop, and then replaces a pod in each of 200 Services, five a second. Run it with -benchtime 1x.
func BenchmarkThousandServices(b *testing.B) {
	const services, changed = 1000, 200
	defer func(size int32) { watch.DefaultChanSize = size }(watch.DefaultChanSize)
	watch.DefaultChanSize = 10 * services // the fake panics if a watch falls behind
	w := newWorld(b, 1)
	w.timing, w.limit = usualTiming(), 10*time.Minute
	w.config.Devices[0].Ranges = []lbconfig.Range{{First: netip.MustParseAddr("192.0.0.1"), Last: netip.MustParseAddr("192.0.7.254")}}
	var slow atomic.Bool // only after the device is filled
	writers := make(chan struct{}, 2)
	server := httptest.NewTLSServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if slow.Load() && r.Method != http.MethodGet {
			writers <- struct{}{}
			defer func() { <-writers }()
			time.Sleep(40 * time.Millisecond)
		}
		w.bigips[0].ServeHTTP(out, r)
	}))
	b.Cleanup(server.Close)
	w.config.Devices[0].Units[0].URL = server.URL // all of httptest's servers have one certificate
	name := func(i int) string { return fmt.Sprint("s", i) }
	address := func(i, pod int) string { return fmt.Sprintf("10.%d.%d.%d", 1+i/250, i%250, pod) }
	list := func(i int, pods ...string) {
		s := newSlice(name(i), append(pods, "2", "3", "4", "5", "6", "7", "8", "9", "10")...)
		for _, e := range s.Endpoints {
			e.Addresses[0] = address(i, int(netip.MustParseAddr(e.Addresses[0]).As4()[3]))
		}
		put(w, w.admin.DiscoveryV1().EndpointSlices("shop"), s)
	}
	inStep := func() bool {
		s := w.loop.current.Load()
		if s == nil {
			return false
		}
		d := s.devices[0]
		d.mu.Lock()
		defer d.mu.Unlock()
		return len(d.outcomes) == services
	}
	heap := func() float64 {
		var m runtime.MemStats
		w.fake.ClearActions()
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc) / 1e6
	}
	for i := range services {
		list(i, "1")
		w.expose(name(i))
	}
	w.start().eventually("all Services", inStep)
	w.stop()
	slow.Store(true)

	writes, began := len(w.changes()), time.Now()
	w.lead()
	w.eventually("all Services", inStep)
	b.ReportMetric(time.Since(began).Seconds(), "s/restart")
	b.ReportMetric(float64(len(w.changes())-writes), "writes/restart")

	pools := map[string]string{} // by the address of a member
	for _, pool := range w.bigips[0].Config().Pools {
		for _, m := range pool.Members {
			pools[m.Addr.Addr().String()] = pool.Name
		}
	}
	has := func(i, pod int) bool {
		pool, _ := w.bigips[0].Pool(pools[address(i, 2)])
		return slices.ContainsFunc(pool.Members, func(m bigiptest.Member) bool { return m.Addr.Addr().String() == address(i, pod) })
	}
	var delays []time.Duration
	pace := time.NewTicker(200 * time.Millisecond)
	defer pace.Stop()
	for i := range changed {
		<-pace.C
		began := time.Now()
		list(i, "11")
		w.eventually("a new member", func() bool { return has(i, 11) })
		delays = append(delays, time.Since(began))
	}
	for i := range changed {
		w.eventually("the end of a member", func() bool { return !has(i, 1) })
	}
	slices.Sort(delays)
	b.ReportMetric(delays[changed/2].Seconds(), "s/p50")
	b.ReportMetric(delays[changed*99/100].Seconds(), "s/p99")
	b.ReportMetric(float64(len(w.changes())-writes)/changed, "writes/replaced-pod")
	running := heap()
	w.stop()
	b.ReportMetric(running-heap(), "MB-heap")
}
