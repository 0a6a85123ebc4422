package controller

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/net/netutil"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

// health says whether the controller can work: it can if it has lately read or renewed the Lease. That needs
// an API server, a valid certificate and its permissions.
type health struct {
	leader prometheus.Gauge

	mu      sync.Mutex
	reached time.Time // of the last request for the Lease that succeeded
	err     error     // of the last one that failed
}

func newHealth(metrics prometheus.Registerer, version string) *health {
	h := &health{
		leader: prometheus.NewGauge(prometheus.GaugeOpts{Name: "drover_controller_leader", Help: "1 while this master holds the Lease."}),
		err:    errors.New("the API has not answered yet"),
	}
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "drover_controller_build_info", Help: "Always 1.", ConstLabels: prometheus.Labels{"version": version},
	})
	build.Set(1)
	metrics.MustRegister(h.leader, build, collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return h
}

// note records the result of a request for the Lease.
func (h *health) note(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err != nil {
		h.err = err
		return
	}
	h.reached, h.err = time.Now(), errors.New("the API does not answer")
}

// ServeHTTP answers /healthz.
func (h *health) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	h.mu.Lock()
	reached, err := h.reached, h.err
	h.mu.Unlock()
	if time.Since(reached) > leaseDuration {
		http.Error(w, "cannot read the Lease: "+err.Error(), http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, "ok")
}

// The limits of the port. They keep the controller within its memory.
const (
	maxScrapes     = 3 // at the same time; others get a 503
	maxConnections = 128
	maxOfOne       = 8 // connections from one address
)

// guard closes connections from outside its networks at once, and those that one address opens beyond maxOfOne. So
// they take no place from others.
type guard struct {
	net.Listener
	networks []netip.Prefix

	mu   sync.Mutex
	open map[netip.Addr]int
}

func (g *guard) Accept() (net.Conn, error) {
	for {
		conn, err := g.Listener.Accept()
		if err != nil {
			return nil, err
		}
		from := conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
		if from.IsLoopback() || slices.ContainsFunc(g.networks, func(n netip.Prefix) bool { return n.Contains(from) }) {
			if g.count(from, 1) <= maxOfOne {
				return counted{conn, sync.OnceFunc(func() { g.count(from, -1) })}, nil
			}
			g.count(from, -1)
		}
		conn.Close()
	}
}

// count adds to the number of an address's connections, and returns it.
func (g *guard) count(from netip.Addr, by int) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.open[from] += by; g.open[from] == 0 {
		delete(g.open, from)
	}
	return g.open[from]
}

type counted struct {
	net.Conn
	closed func()
}

func (c counted) Close() error {
	c.closed()
	return c.Conn.Close()
}

// serve serves /healthz and /metrics until stop is called, and returns where. If the port is taken, it logs that
// and returns no address: the loops matter more.
func (h *health) serve(ctx context.Context, address string, networks []netip.Prefix, metrics prometheus.Gatherer, log *slog.Logger) (at string, stop func()) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		log.Error("health and metrics are not served: restart the controller once it can listen there", "err", err)
		return "", func() {}
	}
	log.Info("serving health and metrics", "address", listener.Addr().String())
	mux := http.NewServeMux()
	mux.Handle("GET /healthz", h)
	mux.Handle("GET /metrics", promhttp.HandlerFor(metrics, promhttp.HandlerOpts{DisableCompression: true, MaxRequestsInFlight: maxScrapes}))
	server := &http.Server{Handler: mux, ReadTimeout: 10 * time.Second, WriteTimeout: 10 * time.Second, MaxHeaderBytes: 16 << 10}
	go func() {
		if err := server.Serve(netutil.LimitListener(&guard{Listener: listener, networks: networks, open: map[netip.Addr]int{}}, maxConnections)); !errors.Is(err, http.ErrServerClosed) {
			log.Error("health and metrics are no longer served: restart the controller", "err", err)
		}
	}()
	return listener.Addr().String(), func() { _ = server.Close() }
}

// observedLock reports the requests for the Lease to health, and limits their time. client-go sets no limit
// while it stands for election.
type observedLock struct {
	resourcelock.Interface
	health *health
	self   identity
}

// requestLimit leaves the leader time for a second attempt before it has to step down.
const requestLimit = renewDeadline / 2

// Get reads the Lease. One that an earlier process in this place has left behind counts as released.
func (l observedLock) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	record, raw, err := l.Interface.Get(ctx)
	if !apierrors.IsNotFound(err) { // Create follows
		l.health.note(err)
	}
	if err == nil && l.self.succeeds(record.HolderIdentity) {
		record.HolderIdentity = ""
	}
	return record, raw, err
}

// Create creates the Lease.
func (l observedLock) Create(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.write(ctx, l.Interface.Create, record)
}

// Update takes or renews the Lease.
func (l observedLock) Update(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.write(ctx, l.Interface.Update, record)
}

func (l observedLock) write(ctx context.Context, request func(context.Context, resourcelock.LeaderElectionRecord) error, record resourcelock.LeaderElectionRecord) error {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	err := request(ctx, record)
	l.health.note(err)
	return err
}
