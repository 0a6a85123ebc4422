package loadbalancer

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// step is one change in the cluster, and the virtual servers that follow, besides those of others.
type step struct {
	name   string
	change func(*world)
	served string
}

// story has Services made, changed and deleted. Each step changes one object, so its writes are always the same. The
// nodes of pods 2 and 6 are those of others, and their names sort first.
func story() []step {
	patch := func(name, patch string) func(*world) { return func(w *world) { w.patch(name, patch) } }
	const all = `{"metadata": {"annotations": {"drover.io/bigip-monitor": "/healthz", "drover.io/bigip-idle-timeout": "1h"}},
		"spec": {"sessionAffinity": "ClientIP", "loadBalancerSourceRanges": ["10.8.0.0/16"], "ports": [{"protocol": "TCP", "port": 80}, {"protocol": "UDP", "port": 53}]}}`
	return []step{
		{"a Service", func(w *world) { w.expose("web") }, "192.0.0.3:80>2,1"},
		{"a second one", func(w *world) { w.expose("api") }, "192.0.0.3:80>2,1 192.0.0.4:80>6,5"},
		{"a rollout", func(w *world) { w.endpoints("web", "1 terminating", "2", "5") }, "192.0.0.3:80>2,-1,5 192.0.0.4:80>6,5"},
		{"a pod ends", func(w *world) { w.endpoints("web", "2", "5") }, "192.0.0.3:80>2,5 192.0.0.4:80>6,5"},
		{"other fields", patch("web", all), "192.0.0.3:53>2,5 192.0.0.3:80>2,5 192.0.0.4:80>6,5"},
		{"another address", patch("web", `{"spec": {"loadBalancerIP": "192.0.0.9"}}`), "192.0.0.4:80>6,5 192.0.0.9:53>2,5 192.0.0.9:80>2,5"},
		{"a Service is deleted", patch("web", deleting), "192.0.0.4:80>6,5"},
		{"the last is deleted", patch("api", deleting), ""},
	}
}

// theirs are the virtual servers of another team and of another cluster.
const theirs = "192.0.0.1:443>10.7.0.1:80 192.0.0.2:80>6,7 "

// stage is a world with a partition that others use too, and a loop that can be killed at a write.
type stage struct {
	*world
	mu      sync.Mutex // held during a write
	process *process
	killAt  int  // the number of the write, counted from the device's first; 0 after the kill
	applied bool // the device applies that write, and the loop never learns of it
}

func newStage(t *testing.T) *stage {
	s := &stage{world: newWorld(t, 1)}
	s.config.Devices[0].Ranges[0].Last = netip.MustParseAddr("192.0.0.9")
	for _, o := range [][2]string{
		{"ltm/node", `{"name": "/Common/db", "address": "10.0.0.2"}`},
		{"ltm/node", `{"name": "/k8s/10.0.0.3"}`},
		{"ltm/pool", `{"name": "/k8s/theirs", "members": ["10.7.0.1:80"]}`},
		{"ltm/virtual", `{"name": "/k8s/theirs", "destination": "/k8s/192.0.0.1:443", "pool": "/k8s/theirs"}`},
	} {
		must(s.bigips[0].Do("POST", o[0], o[1]))
	}
	other := newWorld(t, 0)
	other.config.ClusterID, other.config.Devices = "two", s.config.Devices
	other.endpoints("web", "6", "7")
	other.expose("web")
	other.start().awaitAddresses("web", "192.0.0.2")
	other.stop()

	s.endpoints("web", "1", "2")
	s.endpoints("api", "5", "6")
	s.intercept(s.serve)
	s.settle()
	s.restart()
	return s
}

func (s *stage) serve(out http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet && strings.HasPrefix(r.URL.Path, "/mgmt/tm/ltm/") {
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.changes())+1 == s.killAt {
			if s.applied {
				s.bigips[0].ServeHTTP(httptest.NewRecorder(), r)
			}
			s.process.kill()
			s.killAt = 0
			return
		}
	}
	s.bigips[0].ServeHTTP(out, r)
}

func (s *stage) restart() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.process = s.spawn(processOptions{})
}

// killIn makes a change, has the loop killed at the nth write from now, and starts a new one.
func (s *stage) killIn(change func(*world), n int, applied bool) {
	s.mu.Lock()
	s.killAt, s.applied = len(s.changes())+n, applied
	s.mu.Unlock()
	change(s.world)
	s.eventually(fmt.Sprint("write ", n), func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.killAt == 0
	})
	s.restart()
}

// rest waits until the loop has read the device and compared all Services twice, and nothing has changed meanwhile.
func (s *stage) rest() {
	s.eventually("the loop to rest", func() bool {
		before := s.state()
		for range 3 {
			since := time.Now()
			s.eventually("a reading", func() bool {
				p := s.process.progress()
				return p.Read.After(since) && p.Queued == 0
			})
		}
		return s.state() == before
	})
}

// state returns the device's configuration, and what the loop writes into Services.
func (s *stage) state() string {
	text := s.bigips[0].Dump()
	for _, svc := range must(s.admin.CoreV1().Services("shop").List(s.t.Context(), metav1.ListOptions{})).Items {
		text += fmt.Sprintln(svc.Name, svc.Finalizers, published(&svc))
	}
	return text
}

// recorded reports whether each Service that is served has its address in its status, and no other has a finalizer.
func (s *stage) recorded() bool {
	for _, svc := range must(s.admin.CoreV1().Services("shop").List(s.t.Context(), metav1.ListOptions{})).Items {
		served := serves(s.config, &svc)
		if hasFinalizer(&svc) != served || served && (len(published(&svc)) == 0 || !strings.Contains(s.served(0), published(&svc)[0])) {
			return false
		}
	}
	return true
}

// TestKilledAtEveryWrite kills the loop's process with SIGKILL at a write, before or after the device has applied it.
// A new process must bring the device and the Services to where an undisturbed one does, and write nothing else. All
// writes in the soak, else one in each of three steps, chosen by the seed.
func TestKilledAtEveryWrite(t *testing.T) {
	steps, s := story(), newStage(t)
	others := s.bigips[0].Dump()
	var states []string
	var writes [][]string
	for _, one := range steps {
		before := len(s.changes())
		one.change(s.world)
		s.awaitServed(0, strings.TrimSpace(theirs+one.served))
		s.eventually("finalizers and statuses", s.recorded)
		s.rest()
		states, writes = append(states, s.state()), append(writes, requestsOf(s.changes()[before:]))
	}
	s.process.kill()
	s.equal("the objects of others", s.bigips[0].Dump(), others)

	// disturb kills in each step i at its write at[i], if it has that many.
	disturb := func(t *testing.T, at []int, applied func() bool) {
		s := newStage(t)
		for i, one := range steps {
			before := len(s.changes())
			if at[i] == 0 || at[i] > len(writes[i]) {
				one.change(s.world)
				s.until(one.name, states[i], s.state)
			} else {
				applied := applied()
				t.Logf("%s: killed at %s, applied: %t", one.name, writes[i][at[i]-1], applied)
				s.killIn(one.change, at[i], applied)
				s.until(one.name, states[i], s.state)
				s.rest()
			}
			s.equal("the writes of "+one.name, slices.Sorted(slices.Values(requestsOf(s.changes()[before:]))), slices.Sorted(slices.Values(writes[i])))
		}
	}
	if !tiertest.IsSoak() {
		r, at := rand.New(rand.NewPCG(tiertest.Seed(t), 1)), make([]int, len(steps))
		for _, i := range r.Perm(len(steps))[:3] {
			at[i] = 1 + r.IntN(len(writes[i]))
		}
		disturb(t, at, func() bool { return r.IntN(2) == 0 })
		return
	}
	for n := 1; slices.ContainsFunc(writes, func(all []string) bool { return n <= len(all) }); n++ {
		for _, applied := range []bool{false, true} {
			t.Run(fmt.Sprintf("write %d applied %t", n, applied), func(t *testing.T) {
				disturb(t, slices.Repeat([]int{n}, len(steps)), func() bool { return applied })
			})
		}
	}
}

func requestsOf(writes []bigiptest.Write) (texts []string) {
	for _, w := range writes {
		texts = append(texts, w.String())
	}
	return texts
}
