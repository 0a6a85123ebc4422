package traffic

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"time"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
)

// maxAnswer is how much of an answer a BIG-IP's monitor searches, in bytes.
const maxAnswer = 5120

// Prober runs the monitors of one BIG-IP. It is not safe for concurrent use.
type Prober struct {
	network *Network
	report  func(pool, member string, up bool)
	watches map[target]watch
}

type target struct {
	pool, member string
	address      netip.AddrPort
}

type watch struct {
	Watch
	stop context.CancelFunc
}

// NewProber returns a prober that probes nothing yet. It calls report from many goroutines: after each success, and
// again and again while a member is down.
func NewProber(network *Network, report func(pool, member string, up bool)) *Prober {
	return &Prober{network: network, report: report}
}

// Apply probes these members, and no others, until ctx is canceled. A new member is probed at once.
func (p *Prober) Apply(ctx context.Context, wanted []Watch) {
	watches := make(map[target]watch, len(wanted))
	for _, w := range wanted {
		t := target{w.Pool, w.Member, w.Address}
		if had, ok := p.watches[t]; ok && had.MayFail == w.MayFail && slices.Equal(had.Monitors, w.Monitors) {
			watches[t] = had
			delete(p.watches, t)
			continue
		}
		watching, stop := context.WithCancel(ctx)
		watches[t] = watch{w, stop}
		go p.watch(watching, w)
	}
	for _, w := range p.watches {
		w.stop()
	}
	p.watches = watches
}

// watch probes one member. Several monitors run together, with the shortest interval and timeout among them.
func (p *Prober) watch(ctx context.Context, w Watch) {
	interval, timeout := w.Monitors[0].Interval, w.Monitors[0].Timeout
	for _, m := range w.Monitors {
		interval, timeout = min(interval, m.Interval), min(timeout, m.Timeout)
	}
	tick, silence := time.NewTicker(interval), time.NewTimer(timeout)
	defer tick.Stop()
	defer silence.Stop()
	// A slow answer counts until the timeout, and does not delay the next probe.
	success := make(chan struct{}, 1)
	probe := func() {
		limited, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		failed := 0
		for _, m := range w.Monitors {
			if !m.probe(limited, p.network, w.Address) {
				failed++
			}
		}
		if failed <= w.MayFail {
			select {
			case success <- struct{}{}:
			default:
			}
		}
	}
	go probe()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-tick.C:
			go probe()
		case <-success:
			silence.Reset(timeout)
			p.report(w.Pool, w.Member, true)
		case <-silence.C:
			silence.Reset(timeout)
			p.report(w.Pool, w.Member, false)
		}
	}
}

// probe reports whether a member answers as the monitor expects.
func (m Monitor) probe(ctx context.Context, n *Network, member netip.AddrPort) bool {
	if m.Kind == "icmp" {
		return ping(ctx, n, member.Addr())
	}
	if m.Port != 0 {
		member = netip.AddrPortFrom(member.Addr(), m.Port)
	}
	protocol := "tcp"
	if m.Kind == "udp" {
		protocol = "udp"
	}
	socket, err := n.dial(ctx, protocol, netip.Addr{}, member)
	if err != nil {
		return false
	}
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	c := socket
	if m.Kind == "https" {
		c = tls.Client(socket, &tls.Config{InsecureSkipVerify: true}) //nolint:gosec // a BIG-IP's monitor does not verify
	}
	if _, err := io.WriteString(c, m.Send); err != nil {
		return false
	}
	switch {
	case m.Receive != "":
		expected, err := regexp.Compile("(?s)" + m.Receive)
		return err == nil && matches(c, expected)
	case m.Kind == "tcp":
		return true
	case m.Kind == "udp": // only "port unreachable" is a failure: a host that is gone counts as up
		_ = c.SetReadDeadline(time.Now().Add(m.Interval / 2)) // if it is closed, the read fails
		_, err := c.Read(make([]byte, 1))
		return err == nil || errors.Is(err, os.ErrDeadlineExceeded)
	}
	_, err = c.Read(make([]byte, 1)) // any answer will do
	return err == nil
}

// matches reads an answer until it matches. It does not wait for more, because a server may keep the connection open.
func matches(answer io.Reader, expected *regexp.Regexp) bool {
	read := make([]byte, maxAnswer)
	for have := 0; have < len(read); {
		n, err := answer.Read(read[have:])
		if have += n; expected.Match(read[:have]) {
			return true
		}
		if err != nil {
			break
		}
	}
	return false
}

// ping reports whether an address answers an ICMP echo request. It needs CAP_NET_RAW.
func ping(ctx context.Context, n *Network, to netip.Addr) bool {
	d := net.Dialer{Control: n.control()}
	c, err := d.DialContext(ctx, "ip4:1", to.String())
	if err != nil {
		return false
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	request, err := (&icmp.Message{Type: ipv4.ICMPTypeEcho, Body: &icmp.Echo{}}).Marshal(nil)
	if err != nil {
		return false
	}
	if _, err := c.Write(request); err != nil {
		return false
	}
	for message := make([]byte, 128); ; { // the socket gets every ICMP message from that address
		size, _, err := c.(*net.IPConn).ReadFrom(message)
		if err != nil {
			return false
		}
		if size > 0 && ipv4.ICMPType(message[0]) == ipv4.ICMPTypeEchoReply {
			return true
		}
	}
}
