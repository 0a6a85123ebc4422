package ltm

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// bench is a balancer with one device or a pair, and a clock that stands still.
type bench struct {
	*testing.T
	*Balancer
	device, peer *bigiptest.Device
	clients      []*icontrol.Client
	elapsed      atomic.Int64
	before       atomic.Pointer[func(*http.Request)] // runs before a device gets a request
}

func newBench(t *testing.T, options bigiptest.Options) *bench {
	b := &bench{T: t}
	b.device = b.addDevice(options)
	b.restart()
	return b
}

// usual is a device whose members are up at once.
func usual() bigiptest.Options { return bigiptest.Options{AssumeUp: true, ManagersSave: true} }

func newPair(t *testing.T, options bigiptest.PairOptions) *bench {
	b := newBench(t, usual())
	second := usual()
	second.Hostname = "bigip2.example.com"
	b.peer = b.addDevice(second)
	bigiptest.Pair(b.device, b.peer, options)
	slices.Reverse(b.clients) // the standby first
	b.restart()
	return b
}

func (b *bench) addDevice(options bigiptest.Options) *bigiptest.Device {
	options.Now = b.now
	device := bigiptest.New(options)
	device.AddPartition("k8s")
	device.AddUser("drover", "password", bigiptest.Manager, "k8s")
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if before := b.before.Load(); before != nil {
			(*before)(r)
		}
		device.ServeHTTP(w, r)
	}))
	server.TLS = b.cheapTLS()
	server.StartTLS()
	b.Cleanup(server.Close)
	client, err := icontrol.New(icontrol.Config{
		URL: server.URL, User: "drover", Password: "password", RetryPause: time.Microsecond, Now: b.now,
		CA: pemOf(server),
	})
	b.must(err)
	b.clients = append(b.clients, client)
	return device
}

func pemOf(server *httptest.Server) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
}

// cheapTLS avoids the RSA key of httptest and ML-KEM, which take longer than most of these tests.
func (b *bench) cheapTLS() *tls.Config {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	b.must(err)
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, key.Public(), key)
	b.must(err)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}, CurvePreferences: []tls.CurveID{tls.X25519}}
}

func (b *bench) now() time.Time                    { return time.Unix(1e9, b.elapsed.Load()) }
func (b *bench) pass(d time.Duration)              { b.elapsed.Add(int64(d)) }
func (b *bench) onRequest(run func(*http.Request)) { b.before.Store(&run) }

// restart replaces the balancer with one that knows nothing.
func (b *bench) restart() { b.Balancer = New(b.clients, "k8s", "cluster-1", Options{Now: b.now}) }

func (b *bench) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (b *bench) sync(s Service) Result {
	b.Helper()
	result, err := b.Sync(b.Context(), s)
	b.must(err)
	return result
}

// resync is what the controller does every few seconds.
func (b *bench) resync(s Service) Result {
	b.Helper()
	b.must(b.Load(b.Context()))
	return b.sync(s)
}

// refused expects an error that contains a text.
func (b *bench) refused(s Service, text string) Result {
	b.Helper()
	result, err := b.Sync(b.Context(), s)
	if err == nil || !strings.Contains(err.Error(), text) {
		b.Fatalf("got the error %v, want one with %q", err, text)
	}
	return result
}

// do is a request of another team. In path and body, @ stands for the cluster's prefix.
func (b *bench) do(method, path, body string) {
	b.Helper()
	_, err := b.device.Do(method, strings.ReplaceAll(path, "@", b.owner.prefix), strings.ReplaceAll(body, "@", b.owner.prefix))
	b.must(err)
}

// writes returns what run has written to either unit.
func (b *bench) writes(run func()) (written []string) {
	devices := slices.DeleteFunc([]*bigiptest.Device{b.device, b.peer}, func(d *bigiptest.Device) bool { return d == nil })
	var before []int
	for _, d := range devices {
		before = append(before, len(d.Writes()))
	}
	run()
	for i, d := range devices {
		for _, w := range d.Writes()[before[i]:] {
			text := strings.ReplaceAll(w.String(), b.owner.prefix, "@")
			if w.Method == http.MethodPatch {
				text += " " + strings.ReplaceAll(w.Body, b.owner.prefix, "@")
			}
			written = append(written, text)
		}
	}
	return written
}

func (b *bench) expectWrites(run func(), want ...string) {
	b.Helper()
	if got := b.writes(run); !slices.Equal(got, want) {
		b.Fatalf("written:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// The objects of web().
const (
	webPool    = "ltm/pool/~k8s~@shop_web_tcp_80"
	webVirtual = "ltm/virtual/~k8s~@shop_web_tcp_80"
)

func webMember(n int) string { return fmt.Sprintf("%s/members/~k8s~@10.1.0.%d:8080", webPool, n) }

func (b *bench) poolName() string { return b.owner.fullPath(b.owner.prefix + "shop_web_tcp_80") }

func (b *bench) memberName(n int) string {
	return fmt.Sprintf("/k8s/%s10.1.0.%d:8080", b.owner.prefix, n)
}

// expectMembers compares the pool of web() on the active unit, in the notation of web.
func (b *bench) expectMembers(want ...int) {
	b.Helper()
	device := b.device
	if !device.Config().Active {
		device = b.peer
	}
	pool, _ := device.Pool(b.poolName())
	var got []int
	for _, m := range pool.Members {
		n := int(m.Addr.Addr().As4()[3])
		if m.Session == "user-disabled" {
			n = -n
		}
		got = append(got, n)
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		b.Fatalf("the members are %v, want %v", got, want)
	}
}

// web is a Service with the members 10.1.0.N. A negative number is one that drains.
func web(members ...int) Service {
	port := Port{Protocol: TCP, Port: 80}
	for _, n := range members {
		port.Members = append(port.Members, Member{netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 1, 0, byte(max(n, -n))}), 8080), n < 0})
	}
	return Service{Namespace: "shop", Name: "web", Address: netip.MustParseAddr("192.0.2.10"), Ports: []Port{port}}
}

func named(name string, n byte, s Service) Service {
	s.Name, s.Address = name, netip.AddrFrom4([4]byte{192, 0, 2, n})
	return s
}

func from(s Service, ranges ...string) Service {
	for _, r := range ranges {
		s.SourceRanges = append(s.SourceRanges, netip.MustParsePrefix(r))
	}
	return s
}

// elaborate is web with all that a Service can have.
func elaborate(members ...int) Service {
	s := from(web(members...), "10.8.0.0/16", "10.9.0.0/16")
	s.Affinity, s.IdleTimeout, s.KeepSource = 3*time.Hour, time.Hour, []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}
	s.Ports[0].Monitor = Monitor{Kind: MonitorHTTP, Port: 31000, Path: "/healthz?full", Interval: 2 * time.Second}
	s.Ports = append(s.Ports, Port{Protocol: UDP, Port: 80, Members: s.Ports[0].Members})
	return s
}
