package loadbalancer

import (
	"context"
	"encoding/pem"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/tools/record"

	"github.com/droverctl/drover/provision/controller/loop"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// journal has the Events and the log.
type journal struct {
	record.EventRecorder // nil: the loop only calls Event

	mu    sync.Mutex
	lines []string
}

func (j *journal) Event(o runtime.Object, _, reason, text string) {
	fmt.Fprintf(j, "Event %s %s: %s\n", o.(*corev1.ObjectReference).Name, reason, text)
}

func (j *journal) Write(line []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, string(line))
	return len(line), nil
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Join(j.lines, "")
}

// world is a cluster with BIG-IPs. All its Services are in the namespace shop.
type world struct {
	t       testing.TB
	fake    *fake.Clientset      // nil with a real API server
	admin   kubernetes.Interface // the test's client
	api     kubernetes.Interface // the loop's
	config  lbconfig.Config
	timing  timing
	bigips  []*bigiptest.Device
	journal *journal
	metrics *prometheus.Registry
	loop    *balancing
	stop    func()
	limit   time.Duration // of each wait
}

// newWorld has independent BIG-IPs f5-0, f5-1 and so on, with the addresses 192.0.N.1 to 192.0.N.3. No loop runs yet.
func newWorld(t testing.TB, devices int) *world {
	api := fake.NewSimpleClientset()
	w := &world{
		t: t, fake: api, admin: api, api: api, journal: &journal{}, limit: time.Minute,
		config: lbconfig.Config{ClusterID: "one", Default: true, Members: lbconfig.Pods},
		timing: shortTiming(),
	}
	for i := range devices {
		w.config.Devices = append(w.config.Devices, lbconfig.Device{
			Name: fmt.Sprint("f5-", i), Partition: "k8s", Units: []lbconfig.Unit{w.unit(bigiptest.Options{AssumeUp: true})},
			Ranges: []lbconfig.Range{{First: netip.AddrFrom4([4]byte{192, 0, byte(i), 1}), Last: netip.AddrFrom4([4]byte{192, 0, byte(i), 3})}},
		})
	}
	t.Cleanup(func() {
		if _, isTest := t.(*testing.T); isTest && t.Failed() {
			t.Log(w.journal)
		}
	})
	return w
}

func shortTiming() timing {
	return timing{
		permit: 10 * time.Millisecond, reload: 15 * time.Millisecond, stats: 30 * time.Millisecond, save: 30 * time.Millisecond,
		retry: 40 * time.Millisecond, explain: time.Hour, ltm: ltm.Options{Hold: time.Millisecond},
	}
}

// unit starts a further BIG-IP.
func (w *world) unit(o bigiptest.Options) lbconfig.Unit {
	o.ManagersSave, o.Hostname = true, fmt.Sprintf("unit%d.example.com", len(w.bigips))
	d := bigiptest.New(o)
	d.AddPartition("k8s")
	d.AddUser("drover", "hunter2", bigiptest.Manager, "k8s")
	server := w.listen(d)
	w.bigips = append(w.bigips, d)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return lbconfig.Unit{Name: o.Hostname, URL: server.URL, CA: string(ca), User: "drover", Password: "hunter2"}
}

// listen serves HTTPS. All such servers have the same certificate.
func (w *world) listen(h http.Handler) *httptest.Server {
	server := httptest.NewUnstartedServer(h)
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	w.t.Cleanup(server.Close)
	return server
}

// intercept sends the loop's requests for the first device to a handler. Call it before the settings are written.
func (w *world) intercept(h http.HandlerFunc) { w.config.Devices[0].Units[0].URL = w.listen(h).URL }

// replace puts another BIG-IP in the place of the only one.
func (w *world) replace(o bigiptest.Options) {
	w.bigips = nil
	w.config.Devices[0].Units = []lbconfig.Unit{w.unit(o)}
}

// start writes the Secret, and runs a new loop as a new leader would.
func (w *world) start() *world {
	w.settle()
	w.lead()
	return w
}

func (w *world) lead() {
	w.metrics = prometheus.NewRegistry()
	w.loop = newLoop(loop.Env{API: w.api, Events: w.journal, Metrics: w.metrics, Log: slog.New(slog.NewTextHandler(w.journal, nil))}, w.timing)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { w.loop.Run(ctx) })
	w.stop = func() { cancel(); running.Wait() }
	w.t.Cleanup(w.stop)
}

func (w *world) settle() {
	put(w, w.admin.CoreV1().Secrets("kube-system"), &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: lbconfig.SecretName}, Data: map[string][]byte{lbconfig.SecretKey: must(w.config.Marshal())},
	})
}

func put[T any](w *world, c interface {
	Create(context.Context, T, metav1.CreateOptions) (T, error)
	Update(context.Context, T, metav1.UpdateOptions) (T, error)
}, o T) {
	_, err := c.Create(w.t.Context(), o, metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		_, err = c.Update(w.t.Context(), o, metav1.UpdateOptions{})
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

func newService(name string, edits ...func(*corev1.Service)) *corev1.Service {
	s := &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID(name), Annotations: map[string]string{}},
		Spec: corev1.ServiceSpec{
			Type: corev1.ServiceTypeLoadBalancer, Selector: map[string]string{"app": name},
			Ports: []corev1.ServicePort{{Protocol: corev1.ProtocolTCP, Port: 80}},
		},
	}
	for _, edit := range edits {
		edit(s)
	}
	return s
}

func (w *world) expose(name string, edits ...func(*corev1.Service)) {
	put(w, w.admin.CoreV1().Services("shop"), newService(name, edits...))
}

func asking(addresses string) func(*corev1.Service) {
	return func(s *corev1.Service) { s.Annotations[lbconfig.AnnotationAddresses] = addresses }
}

func (w *world) service(name string) *corev1.Service {
	return must(w.admin.CoreV1().Services("shop").Get(w.t.Context(), name, metav1.GetOptions{}))
}

func (w *world) patch(name, patch string) {
	must(w.admin.CoreV1().Services("shop").Patch(w.t.Context(), name, types.MergePatchType, []byte(patch), metav1.PatchOptions{}))
}

// deleting is what the API server makes of the deletion of an object with a finalizer.
const deleting = `{"metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}}`

// newSlice has pods such as "1", "2 unready", "3 terminating" or "4 stopped". Pod N is SERVICE-N at 10.0.0.N on node-N.
func newSlice(service string, pods ...string) *discoveryv1.EndpointSlice {
	s := &discoveryv1.EndpointSlice{
		ObjectMeta:  metav1.ObjectMeta{Namespace: "shop", Name: service, Labels: map[string]string{discoveryv1.LabelServiceName: service}},
		AddressType: discoveryv1.AddressTypeIPv4, Ports: []discoveryv1.EndpointPort{{Port: new(int32(8080))}},
	}
	for _, p := range pods {
		n, state, _ := strings.Cut(p, " ")
		s.Endpoints = append(s.Endpoints, discoveryv1.Endpoint{
			Addresses: []string{"10.0.0." + n}, NodeName: new("node-" + n),
			TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: service + "-" + n, UID: types.UID(service + "-" + n)},
			Conditions: discoveryv1.EndpointConditions{
				Ready: new(state == ""), Serving: new(state == "" || state == "terminating"), Terminating: new(state == "terminating" || state == "stopped"),
			},
		})
	}
	return s
}

func (w *world) endpoints(service string, pods ...string) {
	put(w, w.admin.DiscoveryV1().EndpointSlices("shop"), newSlice(service, pods...))
}

// until waits until got returns want.
func (w *world) until(what, want string, got func() string) {
	w.t.Helper()
	if err := wait.For(w.t.Context(), wait.Condition{What: what, Limit: w.limit, Every: 5 * time.Millisecond, Check: func(context.Context) error {
		if now := got(); now != want {
			return fmt.Errorf("got %q, want %q", now, want)
		}
		return nil
	}}, nil); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) eventually(what string, holds func() bool) {
	w.t.Helper()
	w.until(what, "true", func() string { return fmt.Sprint(holds()) })
}

func (w *world) addresses(name string) string { return strings.Join(published(w.service(name)), " ") }

func (w *world) awaitAddresses(name, want string) {
	w.t.Helper()
	w.until("the status of "+name, want, func() string { return w.addresses(name) })
}

func (w *world) awaitText(text string) {
	w.t.Helper()
	w.eventually(text, func() bool { return strings.Contains(w.journal.String(), text) })
}

// served returns a device's virtual servers as "ADDRESS:PORT>MEMBER,MEMBER", with a "-" before a member that drains.
func (w *world) served(device int) string {
	config := w.bigips[device].Config()
	var all []string
	for _, v := range config.Virtuals {
		var members []string
		for _, m := range config.Pools[v.Pool].Members {
			name := strings.TrimSuffix(strings.TrimPrefix(m.Addr.String(), "10.0.0."), ":8080")
			if m.Session == "user-disabled" {
				name = "-" + name
			}
			members = append(members, name)
		}
		all = append(all, v.Destination.String()+">"+strings.Join(members, ","))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func (w *world) awaitServed(device int, want string) {
	w.t.Helper()
	w.until("the virtual servers", want, func() string { return w.served(device) })
}

// rounds waits until the loop has read the first device three more times, and has compared all Services in between.
func (w *world) rounds() {
	w.t.Helper()
	for range 3 {
		since := time.Now()
		w.eventually("a reading", func() bool {
			s := w.loop.current.Load()
			return s != nil && s.devices[0].healthNow().read.After(since) && s.devices[0].queue.Len() == 0
		})
	}
}

// changes returns the writes to the first device, without those that save.
func (w *world) changes() []bigiptest.Write {
	return slices.DeleteFunc(w.bigips[0].Writes(), func(write bigiptest.Write) bool { return write.Path == "sys/config" })
}

func (w *world) equal(what string, got, want any) {
	w.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		w.t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
