package traffic

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"
)

// maxDatagram is the size of the largest UDP datagram, in bytes.
const maxDatagram = 1 << 16

// acceptTCP serves the connections of l until it is closed.
func (p *Plane) acceptTCP(ctx context.Context, at port, l net.Listener) {
	for {
		client, err := l.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil: // out of file descriptors
			time.Sleep(10 * time.Millisecond)
		default:
			go p.serveTCP(ctx, at, client)
		}
	}
}

func (p *Plane) serveTCP(ctx context.Context, at port, client net.Conn) {
	f, server := p.connect(ctx, at, client.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap())
	if f == nil {
		reset(client)
		return
	}
	defer p.release(f)
	stop := context.AfterFunc(f.ended, func() {
		reset(client)
		reset(server)
	})
	var both sync.WaitGroup
	var sent io.Reader = client
	copied, copies := io.Pipe()
	if f.http {
		sent = io.TeeReader(client, copies)
		both.Go(func() { p.countRequests(f, copied) })
	}
	both.Go(func() {
		defer copies.Close()
		f.relay(server, sent, func(n int) { p.carried(f, n, 0) })
	})
	f.relay(client, server, func(n int) { p.carried(f, 0, n) })
	both.Wait()
	if f.ended.Err() == nil && stop() { // both ends have closed in order
		client.Close()
		server.Close()
	}
}

// countRequests reads all that a client sends, and counts its requests up to the first that asks for another
// protocol, such as WebSocket, or is not HTTP/1. Unverified: what a device does with the latter; here it passes.
func (p *Plane) countRequests(f *flow, sent io.Reader) {
	for buffered := bufio.NewReader(sent); ; {
		request, err := http.ReadRequest(buffered)
		if err != nil {
			break
		}
		p.mu.Lock()
		f.virtual.counters.Requests++
		f.member.counters.Requests++
		p.mu.Unlock()
		if _, err := io.Copy(io.Discard, request.Body); err != nil || request.Header.Get("Upgrade") != "" {
			break
		}
	}
	_, _ = io.Copy(io.Discard, sent) // the relay reports what goes wrong
}

// relay copies one direction of a TCP connection, and passes on its end: a FIN as a FIN, all else as a RST.
func (f *flow) relay(to net.Conn, from io.Reader, count func(int)) {
	_, err := io.CopyBuffer(counting{to, count}, struct{ io.Reader }{from}, make([]byte, 16<<10))
	if err != nil || to.(*net.TCPConn).CloseWrite() != nil {
		f.end()
	}
}

// counting reports the size of each write before it is made.
type counting struct {
	to    io.Writer
	count func(int)
}

func (c counting) Write(b []byte) (int, error) {
	c.count(len(b))
	return c.to.Write(b)
}

// exchange is a flow of UDP, and its socket towards the member.
type exchange struct {
	*flow
	server net.Conn
}

// receiveUDP forwards the datagrams of l until it is closed.
func (p *Plane) receiveUDP(ctx context.Context, at port, l *net.UDPConn) {
	var exchanges sync.Map // netip.AddrPort of a client → exchange
	datagram := make([]byte, maxDatagram)
	for {
		n, client, err := l.ReadFromUDPAddrPort(datagram)
		if err != nil { // closed: a socket that is not connected gets no ICMP errors
			return
		}
		found, _ := exchanges.Load(client)
		e, ok := found.(exchange)
		if !ok || e.ended.Err() != nil {
			if e.flow, e.server = p.connect(ctx, at, client.Addr().Unmap()); e.flow == nil {
				continue
			}
			exchanges.Store(client, e)
			go func() {
				p.answerUDP(e, l, client)
				exchanges.CompareAndDelete(client, e)
			}()
		}
		p.carried(e.flow, n, 0)
		if _, err := e.server.Write(datagram[:n]); err != nil {
			e.end()
		}
	}
}

// answerUDP passes a member's datagrams to the client, until the flow ends or the member's port is closed.
func (p *Plane) answerUDP(e exchange, l *net.UDPConn, client netip.AddrPort) {
	defer p.release(e.flow)
	context.AfterFunc(e.ended, func() { e.server.Close() })
	datagram := make([]byte, maxDatagram)
	for {
		n, err := e.server.Read(datagram)
		if err != nil {
			return
		}
		p.carried(e.flow, 0, n)
		if _, err := l.WriteToUDPAddrPort(datagram[:n], client); err != nil {
			return
		}
	}
}
