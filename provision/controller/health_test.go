package controller

import (
	"net"
	"net/netip"
	"testing"
)

// callers is a listener with one connection from each of its addresses.
type callers struct {
	net.Listener
	from []string
}

type caller struct {
	net.Conn
	from string
}

func (c caller) Close() error { return nil }

func (c caller) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.from)} }

func (l *callers) Accept() (net.Conn, error) {
	if len(l.from) == 0 {
		return nil, net.ErrClosed
	}
	next := caller{from: l.from[0]}
	l.from = l.from[1:]
	return next, nil
}

func TestPortAnswersNamedNetworksAndNoAddressHoldsIt(t *testing.T) {
	l := &callers{}
	g := &guard{Listener: l, networks: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}, open: map[netip.Addr]int{}}
	connect := func(from string) net.Conn {
		l.from = []string{from}
		conn, _ := g.Accept()
		return conn
	}
	var held net.Conn
	for range maxOfOne {
		held = connect("10.0.0.1")
	}
	for from, want := range map[string]bool{"10.0.0.1": false, "10.0.0.2": true, "10.0.1.1": false, "127.0.0.1": true, "2001:db8::1": false} {
		if got := connect(from) != nil; got != want {
			t.Errorf("%s is answered: %v", from, got)
		}
	}
	held.Close()
	held.Close()
	if connect("10.0.0.1") == nil || connect("10.0.0.1") != nil {
		t.Error("a closed connection does not free exactly one place")
	}
}
