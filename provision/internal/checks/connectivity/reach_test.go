package connectivity

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/checks/preflight"
	"github.com/droverctl/drover/provision/internal/machine/listener"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// network is fake machines that reach each other but where it says otherwise.
type network struct {
	mu       sync.Mutex
	ears     map[string]string // host to what listens there
	listened []string
	blocked  map[string]error // "FROM ADDRESS" to what becomes of it
	fail     map[string]host.Result
}

// machine is one of them.
type machine struct {
	*hosttest.Host
	n *network
}

// errSilent is a connection that nobody answers.
var errSilent = errors.New("silence")

func (m machine) DialContext(ctx context.Context, _, addr string) (net.Conn, error) {
	m.n.mu.Lock()
	err, blocked := m.n.blocked[m.Name()+" "+addr], false
	heard := slices.ContainsFunc(slices.Collect(maps.Values(m.n.ears)), func(e string) bool { return slices.Contains(strings.Fields(e), addr) })
	m.n.mu.Unlock()
	if errors.Is(err, errSilent) {
		<-ctx.Done()
		err, blocked = context.Cause(ctx), true
	}
	if err == nil && !heard {
		err = &host.TunnelError{Message: "Connection refused"}
	}
	if err != nil || blocked {
		return nil, &host.UnreachableError{Host: m.Name(), Op: "opening a tunnel", Err: err}
	}
	near, far := net.Pipe()
	far.Close()
	return near, nil
}

// with makes the machines.
func (n *network) with(t *testing.T, names ...string) map[string]Host {
	hosts := map[string]Host{}
	for _, name := range names {
		h := hosttest.New(t, name)
		h.HandleScript("# drover listen", func(_ *hosttest.State, c hosttest.Call) host.Result {
			if r, ok := n.fail[name]; ok {
				return r
			}
			values := c.Header().Vars
			n.mu.Lock()
			defer n.mu.Unlock()
			n.ears[name] = values["addresses"]
			n.listened = append(n.listened, name+" "+values["addresses"])
			return host.Result{}
		})
		h.HandleScript("# drover unlisten", func(*hosttest.State, hosttest.Call) host.Result {
			n.mu.Lock()
			defer n.mu.Unlock()
			_, was := n.ears[name]
			delete(n.ears, name)
			if !was {
				return host.Result{Stdout: []byte("inactive\n")}
			}
			return host.Result{Stdout: []byte("active\n")}
		})
		hosts[name] = machine{h, n}
	}
	return hosts
}

func newNetwork() *network {
	return &network{ears: map[string]string{}, blocked: map[string]error{}, fail: map[string]host.Result{}}
}

// listen has the machines listen.
func listen(hosts map[string]Host) Listen {
	return func(ctx context.Context, name string, at []netip.AddrPort) (func(context.Context) error, error) {
		return listener.Start(ctx, hosts[name].(machine), at)
	}
}

func link(from, to, at string, ear preflight.Listener) preflight.Link {
	return preflight.Link{From: from, To: to, At: netip.MustParseAddrPort(at), Listener: ear}
}

func outcomes(r preflight.Reach) map[string]preflight.Outcome {
	out := map[string]preflight.Outcome{}
	for _, a := range r.Attempts {
		out[a.From+" "+a.At.String()] = a.Outcome
	}
	return out
}

// Hosts listen where nobody does, once for all who try, and no longer than that.
func TestLook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		n.ears["somebody's own"] = "10.0.0.3:10250"
		n.blocked["b 10.0.0.1:6443"] = errSilent
		n.blocked["c 10.0.0.1:6443"] = &host.TunnelError{Message: "No route to host"}
		n.blocked["a 10.0.0.5:179"] = &host.TunnelError{Message: "Connection timed out"}
		n.blocked["b 10.0.0.5:179"] = &host.TunnelError{Message: "Protocol not available"}
		hosts := n.with(t, "a", "b", "c")
		began := time.Now()
		r, err := Test(t.Context(), hosts, listen(hosts), []preflight.Link{
			link("b", "a", "10.0.0.1:6443", preflight.NotListening), link("c", "a", "10.0.0.1:6443", preflight.NotListening), link("c", "a", "10.0.0.1:179", preflight.NotListening),
			link("a", "b", "10.0.0.2:10250", preflight.NotListening), link("a", "c", "10.0.0.3:10250", preflight.Listening), link("b", "c", "10.0.0.3:179", preflight.Unknown),
			link("a", "f5", "10.0.0.5:179", preflight.Peer), link("b", "f5", "10.0.0.5:179", preflight.Peer),
		})
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(map[string]preflight.Outcome{
			"b 10.0.0.1:6443": preflight.TimedOut, "c 10.0.0.1:6443": preflight.NoRoute, "c 10.0.0.1:179": preflight.Connected,
			"a 10.0.0.2:10250": preflight.Connected, "a 10.0.0.3:10250": preflight.Connected, "b 10.0.0.3:179": preflight.Refused,
			"a 10.0.0.5:179": preflight.TimedOut, "b 10.0.0.5:179": "Protocol not available",
		}, outcomes(r)); d != "" {
			t.Errorf("-want +got:\n%s", d)
		}
		slices.Sort(n.listened)
		if d := cmp.Diff([]string{"a 10.0.0.1:6443 10.0.0.1:179", "b 10.0.0.2:10250"}, n.listened); d != "" {
			t.Errorf("who was made to listen (-want +got):\n%s", d)
		}
		if len(n.ears) != 1 || len(r.CannotConnect)+len(r.CannotListen) > 0 {
			t.Errorf("left: %v; mute %v, deaf %v", n.ears, r.CannotConnect, r.CannotListen)
		}
		if took := time.Since(began); took != connectLimit {
			t.Errorf("it took %s", took)
		}
	})
}

// What could not be looked at is neither well nor wrong.
func TestLookWhereItCannot(t *testing.T) {
	n := newNetwork()
	hosts := n.with(t, "a", "b", "c", "d")
	n.fail["b"] = host.Result{Exit: 1, Stderr: []byte("Failed to find executable systemd-socket-activate")}
	for _, at := range []string{"10.0.0.4:179", "10.0.0.5:179"} {
		n.blocked["c "+at] = &host.TunnelError{Forbidden: true, Message: "open failed"}
	}
	hosts["d"].(machine).HandleScript("# drover unlisten", func(*hosttest.State, hosttest.Call) host.Result {
		return host.Result{Stdout: []byte("inactive\n")}
	})
	r, err := Test(t.Context(), hosts, listen(hosts), []preflight.Link{
		link("a", "b", "10.0.0.2:6443", preflight.NotListening), link("a", "b", "10.0.0.2:10250", preflight.Unknown),
		link("c", "f5", "10.0.0.5:179", preflight.Peer), link("c", "d", "10.0.0.4:179", preflight.NotListening), link("a", "d", "10.0.0.4:179", preflight.NotListening),
	})
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(map[string]preflight.Outcome{"a 10.0.0.2:10250": preflight.Refused}, outcomes(r)); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
	for of, want := range map[string]string{"c": "AllowTcpForwarding", "b": "systemd-socket-activate", "d": "exited too early"} {
		if why := r.CannotConnect[of] + r.CannotListen[of]; !strings.Contains(why, want) {
			t.Errorf("%s: %q", of, why)
		}
	}
	if len(r.CannotConnect) != 1 || len(r.CannotListen) != 2 {
		t.Errorf("mute %v, deaf %v", r.CannotConnect, r.CannotListen)
	}
}

// All ports of all hosts have an end, and a stop leaves nobody listening.
func TestLookEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		hosts := n.with(t, "a", "b")
		var links []preflight.Link
		for port := range 2000 {
			at := fmt.Sprintf("10.0.0.2:%d", port+1)
			links = append(links, link("a", "b", at, preflight.NotListening))
			n.blocked["a "+at] = errSilent
		}
		began := time.Now()
		r, err := Test(t.Context(), hosts, listen(hosts), links)
		if took := time.Since(began); err != nil || took > totalLimit || len(n.ears) > 0 || !strings.Contains(r.CannotConnect["a"], "took more than") || len(r.Attempts) > 0 {
			t.Errorf("%s, %v, %v, %v", took, err, n.ears, r.CannotConnect)
		}

		ctx, stop := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, stop)
		began = time.Now()
		if _, err := Test(ctx, hosts, listen(hosts), links[:1]); err != nil || time.Since(began) != time.Second || len(n.ears) > 0 {
			t.Errorf("stopped: %v after %s, %v", err, time.Since(began), n.ears)
		}
	})
}

// A listener that may still be there is told of: apply must not start what would
// find its port taken.
func TestLookThatCannotEndAListener(t *testing.T) {
	n := newNetwork()
	hosts := n.with(t, "a", "b")
	hosts["b"].(machine).HandleScript("# drover unlisten", func(*hosttest.State, hosttest.Call) host.Result {
		return host.Result{Exit: 1, Stderr: []byte("no bus")}
	})
	r, err := Test(t.Context(), hosts, listen(hosts), []preflight.Link{link("a", "b", "10.0.0.2:6443", preflight.NotListening)})
	if err == nil || !strings.Contains(err.Error(), "no bus") || len(r.Attempts) > 0 {
		t.Errorf("%v, %+v", err, r)
	}
}
