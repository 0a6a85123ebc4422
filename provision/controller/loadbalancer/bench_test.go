package loadbalancer

import (
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// thousand is a world of many Services, whose pods have readiness gates. Service i is called si.
type thousand struct {
	*world
	b *testing.B
}

// BenchmarkThousandServices has 1,000 Services of 10 members, on a device that takes 40 ms for a write, two at a time.
// The loop is a process of its own. It fills the device, without that delay, is restarted, and then follows the
// replacement of 200 pods. The benchmark fails if the loop writes too often. Run it on Linux, with -benchtime 1x.
func BenchmarkThousandServices(b *testing.B) {
	const services, replaced = 1000, 200
	defer func(size int32) { watch.DefaultChanSize = size }(watch.DefaultChanSize)
	watch.DefaultChanSize = 20 * services // the fake panics if a watch falls behind
	w := thousand{newWorld(b, 1), b}
	w.limit = 5 * time.Minute
	w.config.Devices[0].Ranges = []lbconfig.Range{{First: netip.MustParseAddr("192.0.0.1"), Last: netip.MustParseAddr("192.0.7.254")}}
	var slow atomic.Bool
	writers := make(chan struct{}, 2)
	w.intercept(func(out http.ResponseWriter, r *http.Request) {
		if slow.Load() && r.Method != http.MethodGet {
			writers <- struct{}{}
			defer func() { <-writers }()
			time.Sleep(40 * time.Millisecond)
		}
		w.bigips[0].ServeHTTP(out, r)
	})
	w.settle()
	for i := range services {
		for n := 1; n <= 10; n++ {
			w.addPod(i, n, true)
		}
		w.list(i, "1")
		w.expose(fmt.Sprint("s", i))
	}
	start := func(qps float32) (*process, float64) {
		began, p := time.Now(), w.spawn(processOptions{Usual: true, QPS: qps})
		w.until("Services in step", fmt.Sprint(services), func() string { return fmt.Sprint(p.progress().Serving) })
		return p, time.Since(began).Seconds()
	}

	p, took := start(0)
	for i := range services {
		w.eventually("an address", func() bool { return w.addresses(fmt.Sprint("s", i)) != "" })
	}
	cpu, filling := w.usage(p)
	b.ReportMetric(took, "s/fill")
	b.ReportMetric(cpu, "cpu-s/fill")
	p.kill()

	slow.Store(true)
	before := len(w.bigips[0].Writes())
	p, took = start(50) // as the controller's client
	cpu, _ = w.usage(p)
	b.ReportMetric(took, "s/restart")
	b.ReportMetric(cpu, "cpu-s/restart")
	w.reportWrites(float64(len(w.bigips[0].Writes())-before), 0, "writes/restart")

	w.replacePods(replaced)
	total, running := w.usage(p)
	b.ReportMetric((total-cpu)/replaced, "cpu-s/replaced-pod")
	b.ReportMetric(max(filling, running), "MB-peak")
	b.ReportMetric(0, "ns/op")
}

// reportWrites reports a count of writes, and fails if it is above the limit.
func (w thousand) reportWrites(value, limit float64, unit string) {
	w.b.Helper()
	w.b.ReportMetric(value, unit)
	if value > limit {
		w.b.Errorf("%g %s, want at most %g", value, unit, limit)
	}
}

// usage returns the seconds of CPU that a process has used, and the peak of its resident memory in MB.
func (w thousand) usage(p *process) (cpu, peak float64) {
	proc := must(procfs.NewProc(p.Process.Pid)) // its rusage would count the memory of this process too
	return must(proc.Stat()).CPUTime(), float64(must(proc.NewStatus()).VmHWM) / 1e6
}

func podAddress(i int, n string) string { return fmt.Sprintf("10.%d.%d.%s", 1+i/250, i%250, n) }

// addPod makes pod n of Service i, either ready or at its gate.
func (w thousand) addPod(i, n int, ready bool) {
	p := newPod(fmt.Sprint("s", i), fmt.Sprint(n))
	p.Spec.Containers[0].Lifecycle = &corev1.Lifecycle{PreStop: &corev1.LifecycleHandler{Sleep: &corev1.SleepAction{Seconds: serveOn}}}
	if ready {
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}, {Type: lbconfig.ReadinessGate, Status: corev1.ConditionTrue}}
	}
	put(w.world, w.admin.CoreV1().Pods("shop"), p)
}

// list gives Service i the pods 2 to 10, and further ones as for newSlice.
func (w thousand) list(i int, pods ...string) {
	s := newSlice(fmt.Sprint("s", i), append(pods, "2", "3", "4", "5", "6", "7", "8", "9", "10")...)
	for _, e := range s.Endpoints {
		e.Addresses[0] = podAddress(i, strings.TrimPrefix(e.Addresses[0], "10.0.0."))
	}
	put(w.world, w.admin.DiscoveryV1().EndpointSlices("shop"), s)
}

// replacePods replaces pod 1 by pod 11 in some Services, five a second, however far the loop is. That takes half of the
// writes that the device can do. Each is three changes, two seconds apart: the new pod comes, the old one terminates, and
// it is gone. They are on the device when the member is added, is disabled, and is deleted.
func (w thousand) replacePods(count int) {
	const pace, apart = 200 * time.Millisecond, 10
	changes := []func(i int){
		func(i int) { w.addPod(i, 11, false); w.list(i, "1", "11 unready") },
		func(i int) { w.list(i, "1 terminating", "11") },
		func(i int) {
			must(0, w.admin.CoreV1().Pods("shop").Delete(w.t.Context(), fmt.Sprintf("s%d-1", i), metav1.DeleteOptions{}))
			w.list(i, "11")
		},
	}
	before, at := len(w.changes()), make([][3]time.Time, count)
	began := time.Now()
	for tick := range count + 2*apart {
		time.Sleep(time.Until(began.Add(time.Duration(tick) * pace)))
		for n, change := range changes {
			if i := tick - n*apart; i >= 0 && i < count {
				at[i][n] = time.Now()
				change(i)
			}
		}
	}
	w.until("deleted nodes", fmt.Sprint(count), func() string {
		return fmt.Sprint(strings.Count(fmt.Sprint(w.changes()[before:]), "DELETE ltm/node/"))
	})

	writes, address := map[string][]bigiptest.Write{}, regexp.MustCompile(`10(\.\d+){3}`)
	all := w.changes()[before:]
	for _, write := range all {
		a := address.FindString(write.Path + " " + write.Body)
		writes[a] = append(writes[a], write)
	}
	var delays []time.Duration
	var coming int
	for i := range count {
		w.awaitOpen(fmt.Sprintf("s%d-11", i))
		added, left := writes[podAddress(i, "11")], writes[podAddress(i, "1")]
		deleted := slices.IndexFunc(left, func(write bigiptest.Write) bool { return write.Method == http.MethodDelete })
		if len(added) == 0 || deleted < 1 {
			w.b.Fatalf("Service s%d: written for the new pod: %v, and for the old one: %v", i, added, left)
		}
		coming += len(added)
		delays = append(delays, added[0].Time.Sub(at[i][0]), left[0].Time.Sub(at[i][1]), left[deleted].Time.Sub(at[i][2]))
	}
	slices.Sort(delays)
	w.b.ReportMetric(delays[len(delays)/2].Seconds(), "s/p50")
	w.b.ReportMetric(delays[len(delays)*99/100].Seconds(), "s/p99")
	w.reportWrites(float64(coming)/float64(count), 1, "writes/new-member")
	w.reportWrites(float64(len(all)-coming)/float64(count), 4, "writes/leaving-member") // all other writes count here
}
