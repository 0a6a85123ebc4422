package traffic

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"
)

// control returns a Control function that places a socket in n, and switches on the options, each a level and a name.
func (n *Network) control(options ...[2]int) func(string, string, syscall.RawConn) error {
	return func(network, address string, c syscall.RawConn) (err error) {
		if n.Control != nil {
			if err := n.Control(network, address, c); err != nil {
				return err
			}
		}
		failed := c.Control(func(fd uintptr) {
			for _, o := range options {
				err = errors.Join(err, unix.SetsockoptInt(int(fd), o[0], o[1], 1))
			}
		})
		return errors.Join(failed, err)
	}
}

// Listen opens a TCP port in n.
func (n *Network) Listen(ctx context.Context, at netip.AddrPort) (net.Listener, error) {
	lc := net.ListenConfig{KeepAlive: -1, Control: n.control([2]int{unix.SOL_SOCKET, unix.SO_REUSEADDR})}
	return lc.Listen(ctx, "tcp4", at.String())
}

func (n *Network) listenUDP(ctx context.Context, at netip.AddrPort) (*net.UDPConn, error) {
	lc := net.ListenConfig{Control: n.control()}
	c, err := lc.ListenPacket(ctx, "udp4", at.String())
	if err != nil {
		return nil, err
	}
	return c.(*net.UDPConn), nil
}

// dial connects over "tcp" or "udp". If from is valid, it is the source address, even if n does not have it. That
// needs CAP_NET_ADMIN, and routing that delivers the answers to transparent sockets.
func (n *Network) dial(ctx context.Context, protocol string, from netip.Addr, to netip.AddrPort) (net.Conn, error) {
	d := net.Dialer{KeepAlive: -1, Control: n.control()}
	if from.IsValid() {
		d.LocalAddr = &net.TCPAddr{IP: from.AsSlice()}
		if protocol == "udp" {
			d.LocalAddr = &net.UDPAddr{IP: from.AsSlice()}
		}
		if !from.IsLoopback() {
			d.Control = n.control([2]int{unix.SOL_IP, unix.IP_TRANSPARENT}, [2]int{unix.SOL_IP, unix.IP_BIND_ADDRESS_NO_PORT})
		}
	}
	return d.DialContext(ctx, protocol+"4", to.String())
}

// reset closes a connection so that a TCP peer gets a RST.
func reset(c net.Conn) {
	if tcp, ok := c.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // fails only if it is closed already
	}
	c.Close()
}
