package cluster

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// A run that drains nodes may take longer than drover's client certificate is valid.
func TestClientOfALongRun(t *testing.T) {
	now := time.Now()
	bundle, err := trust.Generate(now)
	if err != nil {
		t.Fatal(err)
	}
	a := &Client{Masters: []Master{{Name: "m1", Address: netip.MustParseAddr("10.0.0.1")}}, Port: 6443, Bundle: bundle, Now: func() time.Time { return now }}
	defer a.Close()
	a.Open()
	at := func(after time.Duration) any {
		now = now.Add(after)
		c, err := a.APIOf(t.Context(), "m1")
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	first := at(0)
	if at(time.Minute) != first {
		t.Error("a client is made for each request")
	}
	if at(pki.APIValidity/2) == first {
		t.Error("the client has the certificate of the beginning")
	}
}

// Where drover has no way to the programs, they may be what the others serve by.
func TestWhatCannotBeAskedMayBeNeeded(t *testing.T) {
	bundle, err := trust.Generate(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		lost bool
		free bool // it counts as out of service
	}{"refused by the host": {false, true}, "forbidden by sshd": {true, false}} {
		dial := func(context.Context, string, string) (net.Conn, error) {
			return nil, &host.UnreachableError{Host: "m1", Op: "opening a tunnel", Err: errors.New(name), Lost: test.lost}
		}
		a := &Client{Port: 6443, Bundle: bundle, Now: time.Now}
		for i, m := range []string{"m1", "m2"} {
			a.Masters = append(a.Masters, Master{Name: m, Address: netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}), Dial: dial})
		}
		a.Open()
		for what, err := range map[string]error{"etcd": a.CanStopEtcd(t.Context(), "m1"), "the API server": a.CanStopAPIServer(t.Context(), "m1", []string{"m2"})} {
			if err == nil || errors.Is(err, ErrOutOfService) != test.free || host.Lost(err) != test.lost {
				t.Errorf("%s, %s: %v", what, name, err)
			}
		}
		a.Close()
	}
}
