package traffic

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory/tiertest"
)

const patience = 20 * time.Second

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func await(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("not within %s: %s", patience, what)
		}
	}
}

// unused returns an address at which nothing listens. The kernel hands out no ports there.
func unused() netip.AddrPort {
	l := must(net.Listen("tcp4", "127.0.7.7:0"))
	defer l.Close()
	return netip.MustParseAddrPort(l.Addr().String())
}

// server answers each line or datagram with its name and the address that it came from.
func server(t *testing.T, protocol, name string) Member {
	answer := func(from net.Addr) []byte {
		return fmt.Appendf(nil, "%s %s\n", name, netip.MustParseAddrPort(from.String()).Addr())
	}
	if protocol == "udp" {
		l := must(net.ListenPacket("udp4", "127.0.0.1:0"))
		t.Cleanup(func() { l.Close() })
		go func() {
			for {
				_, from, err := l.ReadFrom(make([]byte, 100))
				if err != nil {
					return
				}
				l.WriteTo(answer(from), from)
			}
		}()
		return Member{name, netip.MustParseAddrPort(l.LocalAddr().String()), Up}
	}
	l := must(net.Listen("tcp4", "127.0.0.1:0"))
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				for lines := bufio.NewScanner(c); lines.Scan(); {
					c.Write(answer(c.RemoteAddr()))
				}
			}()
		}
	}()
	return Member{name, netip.MustParseAddrPort(l.Addr().String()), Up}
}

// rig is a virtual server "v" with a pool "p" of the members "a" and "b".
type rig struct {
	*testing.T
	plane   *Plane
	here    *Network
	virtual Virtual
	pool    Pool
	more    []Virtual
}

func newRig(t *testing.T, protocol string) *rig {
	r := &rig{T: t, here: &Network{}}
	r.plane = New(r.here)
	r.virtual = Virtual{Name: "v", Destination: unused(), Protocol: protocol, Source: netip.MustParsePrefix("0.0.0.0/0"), Pool: "p"}
	r.pool = Pool{Name: "p", Members: []Member{server(t, protocol, "a"), server(t, protocol, "b")}}
	t.Cleanup(func() { r.plane.Apply(context.Background(), Config{}) })
	r.apply()
	return r
}

func (r *rig) apply() {
	r.Helper()
	if err := r.plane.Apply(r.Context(), Config{append(r.more, r.virtual), []Pool{r.pool}}, r.here); err != nil {
		r.Fatal(err)
	}
}

// dial connects from 127.0.0.client. It returns nil if the reset overtakes the handshake.
func (r *rig) dial(client byte) net.Conn {
	r.Helper()
	c, err := r.here.dial(r.Context(), r.virtual.Protocol, netip.AddrFrom4([4]byte{127, 0, 0, client}), r.virtual.Destination)
	if errors.Is(err, syscall.ECONNRESET) {
		return nil
	}
	if err != nil {
		r.Fatal(err)
	}
	r.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(patience))
	return c
}

// ask returns the answer on a connection, or "reset".
func ask(c net.Conn) string {
	if c == nil {
		return "reset"
	}
	answer := ""
	_, err := io.WriteString(c, "?\n")
	if err == nil {
		answer, err = bufio.NewReader(c).ReadString('\n')
	}
	if errors.Is(err, syscall.ECONNRESET) {
		return "reset"
	} else if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(answer)
}

// who returns the name of the member that answers on a connection, or "reset".
func who(c net.Conn) string { return strings.TrimSuffix(ask(c), " 127.0.0.1") }

// expect makes a new connection for each word of want.
func (r *rig) expect(client byte, want string) {
	r.Helper()
	var got []string
	for range strings.Fields(want) {
		got = append(got, who(r.dial(client)))
	}
	r.same(strings.Join(got, " "), want)
}

func (r *rig) same(got, want string) {
	r.Helper()
	if got != want {
		r.Errorf("got %q, want %q", got, want)
	}
}

func (r *rig) awaitReset(c net.Conn) {
	r.Helper()
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		r.Errorf("got %v, want a reset", err)
	}
}

func TestMembersThatAreNotUpKeepTheirConnectionsAndGetNoNewOnes(t *testing.T) {
	for _, protocol := range []string{"tcp", "udp"} {
		for _, state := range []State{Draining, Offline, Down} {
			t.Run(protocol+" "+string(state), func(t *testing.T) {
				r := newRig(t, protocol)
				open := r.dial(2)
				r.same(who(open), "a")
				r.expect(2, "b a b")
				r.pool.Members[0].State = state
				r.apply()
				r.expect(2, "b b")
				r.same(who(open), "a")
			})
		}
	}
}

func TestWhatResetsAnOpenConnection(t *testing.T) {
	for name, change := range map[string]func(*rig){
		"the member is deleted":         func(r *rig) { r.pool.Members = r.pool.Members[1:] },
		"the member is down":            func(r *rig) { r.pool.ResetWhenDown, r.pool.Members[0].State = true, Down },
		"the virtual server is deleted": func(r *rig) { r.virtual.Name = "other" },
		"the clients' network is gone":  func(r *rig) { r.here = &Network{} },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, "tcp")
			open := r.dial(2)
			r.same(who(open), "a")
			change(r)
			r.apply()
			r.awaitReset(open)
		})
	}
}

func TestDatagramsOfADeletedMemberGoToAnother(t *testing.T) {
	r := newRig(t, "udp")
	open := r.dial(2)
	r.same(who(open), "a")
	r.pool.Members = r.pool.Members[1:]
	r.apply()
	r.same(who(open), "b")
}

func TestASilentConnectionIsReset(t *testing.T) {
	r := newRig(t, "tcp")
	r.virtual.IdleTimeout = 50 * time.Millisecond
	r.apply()
	if c := r.dial(2); c != nil {
		r.awaitReset(c)
	}
}

func TestReselect(t *testing.T) {
	r := newRig(t, "tcp")
	r.pool.Members[0].Address = unused()
	r.apply()
	r.expect(2, "reset b")
	r.pool.ReselectTries = 1
	r.apply()
	r.expect(2, "b b")
	if got := r.plane.VirtualCounters("v").Total; got != 4 {
		t.Errorf("%d connections are counted, want 4", got)
	}
	r.pool.Members = nil
	r.apply()
	r.expect(2, "reset")
}

func TestSource(t *testing.T) {
	r := newRig(t, "tcp")
	r.virtual.KeepSource, r.virtual.Source = true, netip.MustParsePrefix("127.0.0.2/31")
	r.apply()
	r.same(ask(r.dial(3)), "a 127.0.0.3")
	r.expect(4, "reset")

	wide := r.virtual
	wide.Name, wide.KeepSource, wide.Source = "wide", false, netip.MustParsePrefix("127.0.0.0/8")
	r.more = []Virtual{wide}
	r.apply()
	r.same(ask(r.dial(3)), "b 127.0.0.3")
	r.same(ask(r.dial(4)), "a 127.0.0.1")
}

func TestADisabledVirtualServerKeepsItsConnections(t *testing.T) {
	r := newRig(t, "tcp")
	open := r.dial(2)
	r.same(who(open), "a")
	r.virtual.Disabled = true
	r.apply()
	r.expect(2, "reset")
	r.same(who(open), "a")
}

func TestPersistence(t *testing.T) {
	r := newRig(t, "tcp")
	r.virtual.Persistence = time.Hour
	r.apply()
	r.expect(2, "a a")
	r.expect(3, "b b")
	r.pool.Members[0].State = Draining
	r.apply()
	r.expect(2, "a")
	r.expect(4, "b")
	r.pool.Members[0].State = Offline
	r.apply()
	r.expect(2, "b")
	r.pool.Members[0].State, r.virtual.Persistence = Up, time.Nanosecond
	r.apply()
	r.expect(2, "a b")
}

func TestCountersAndHalfClose(t *testing.T) {
	r := newRig(t, "tcp")
	c := r.dial(2)
	r.same(who(c), "a")
	if got, want := r.plane.MemberCounters("p", "a"), (Counters{1, 1, 1, 2, 12, 0}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	io.WriteString(c, "?\n")
	c.(*net.TCPConn).CloseWrite()
	r.same(string(must(io.ReadAll(c))), "a 127.0.0.1\n")
	await(t, "the connection is counted as closed", func() bool { return r.plane.VirtualCounters("v") == Counters{0, 1, 1, 4, 24, 0} })
}

func TestRequestsAreCountedUpToAnUpgrade(t *testing.T) {
	const get = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"
	sent := get + fmt.Sprintf("POST / HTTP/1.1\r\nContent-Length: %d\r\n\r\n%s", len(get), get) +
		"GET / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n" + get + strings.Repeat("\x81"+strings.Repeat("x", 999)+"\n", 100)
	for counts, want := range map[bool]int64{true: 3, false: 0} {
		r := newRig(t, "tcp")
		r.virtual.HTTP = counts
		r.apply()
		c := r.dial(2)
		io.WriteString(c, sent)
		c.(*net.TCPConn).CloseWrite()
		r.same(string(must(io.ReadAll(c))), strings.Repeat("a 127.0.0.1\n", strings.Count(sent, "\n")))
		await(t, "the connection is counted as closed", func() bool { return r.plane.VirtualCounters("v").Current == 0 })
		if v, m := r.plane.VirtualCounters("v"), r.plane.MemberCounters("p", "a"); v.Requests != want || m.Requests != want {
			t.Errorf("got %+v and %+v, want %d requests", v, m, want)
		}
	}
}

func TestAVirtualServerThatCannotListenStopsNoOther(t *testing.T) {
	r := newRig(t, "tcp")
	bad := r.virtual
	bad.Name, bad.Destination = "bad", r.pool.Members[0].Address
	err := r.plane.Apply(t.Context(), Config{[]Virtual{bad, r.virtual}, []Pool{r.pool}}, r.here)
	if err == nil || !strings.HasPrefix(err.Error(), "virtual server bad: ") {
		t.Errorf("got %v", err)
	}
	r.expect(2, "a")
}

func TestProbes(t *testing.T) {
	healthy := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/healthz" {
			http.NotFound(w, r)
		}
	})
	plain, secure := httptest.NewServer(healthy), httptest.NewTLSServer(healthy)
	defer plain.Close()
	defer secure.Close()
	web, tls := netip.MustParseAddrPort(plain.Listener.Addr().String()), netip.MustParseAddrPort(secure.Listener.Addr().String())
	const get, ok = "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n", `^HTTP/1\.[01] 200`
	for name, c := range map[string]struct {
		monitor Monitor
		member  netip.AddrPort
		want    bool
	}{
		"tcp":               {Monitor{Kind: "tcp"}, web, true},
		"tcp, closed":       {Monitor{Kind: "tcp"}, unused(), false},
		"http":              {Monitor{Kind: "http", Send: get, Receive: ok}, web, true},
		"http, 404":         {Monitor{Kind: "http", Send: "GET / HTTP/1.0\r\n\r\n", Receive: ok}, web, false},
		"http, any answer":  {Monitor{Kind: "http", Send: "GET /\r\n"}, web, true},
		"a port of its own": {Monitor{Kind: "tcp", Port: web.Port()}, netip.AddrPortFrom(web.Addr(), 1), true},
		"https":             {Monitor{Kind: "https", Send: get, Receive: ok}, tls, true},
		"udp":               {Monitor{Kind: "udp", Send: "?", Interval: patience}, server(t, "udp", "a").Address, true},
		"udp, closed":       {Monitor{Kind: "udp", Send: "?", Interval: patience}, unused(), false},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		if got := c.monitor.probe(ctx, &Network{}, c.member); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
		cancel()
	}
	ping := func(t *testing.T, want bool) {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		monitor := Monitor{Kind: "icmp"}
		if got := monitor.probe(ctx, &Network{}, unused()); got != want {
			t.Errorf("got %t", got)
		}
	}
	t.Run("icmp", func(t *testing.T) {
		tiertest.Root(t)
		ping(t, true)
	})
	t.Run("icmp, not root", func(t *testing.T) {
		tiertest.DropRoot(t)
		ping(t, false)
	})
}

func TestAMemberGoesDownAfterTheTimeoutAndComesBack(t *testing.T) {
	var health sync.Map
	is := func(want bool) func() bool {
		return func() bool { got, _ := health.Load("p a"); return got == want }
	}
	at := unused()
	l := must(net.Listen("tcp4", at.String()))
	p := NewProber(&Network{}, func(pool, member string, up bool) { health.Store(pool+" "+member, up) })
	p.Apply(t.Context(), []Watch{{Pool: "p", Member: "a", Address: at,
		Monitors: []Monitor{{Kind: "tcp", Interval: 20 * time.Millisecond, Timeout: 200 * time.Millisecond}}}})
	await(t, "up", is(true))
	l.Close()
	await(t, "down", is(false))
	defer must(net.Listen("tcp4", at.String())).Close()
	await(t, "up again", is(true))
}
