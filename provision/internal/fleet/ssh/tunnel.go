package ssh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"golang.org/x/crypto/ssh"

	"github.com/droverctl/drover/provision/host"
)

// DialContext opens a TCP connection from the host to addr by SSH port forwarding, for HTTP and gRPC clients.
func (c *Conn) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	remote, err := c.link.DialContext(ctx, network, addr)
	op := fmt.Sprintf("opening a tunnel to %s", addr)
	var refused *ssh.OpenChannelError
	switch {
	case err == nil:
		return newTunnel(remote, addr), nil
	case errors.As(err, &refused):
		err := &host.TunnelError{Forbidden: refused.Reason == ssh.Prohibited, Message: refused.Message}
		if !err.Forbidden {
			return nil, c.unreachable(op, err)
		}
		// sshd forbids forwarding. Lost makes callers stop retrying, because waiting does not change that.
		return nil, &host.UnreachableError{Host: c.hop.Name, Op: op, Err: err, Lost: true,
			Fix: fmt.Sprintf("write `AllowTcpForwarding local` into its sshd_config, at least for %s, and reload sshd", c.hop.User)}
	case c.link.err() != nil:
		return nil, c.unreachable(op, c.link.err())
	case ctx.Err() != nil:
		return nil, c.unreachable(op, context.Cause(ctx))
	}
	return nil, c.unreachable(op, err)
}

// tunnel is a forwarded connection that supports deadlines. Clients rely on deadlines and SSH channels have none,
// so the client gets one end of a net.Pipe, and the other end is copied to and from the SSH channel.
type tunnel struct {
	net.Conn
	addr tunnelAddr
}

func newTunnel(remote net.Conn, addr string) net.Conn {
	local, inner := net.Pipe()
	go func() {
		io.Copy(remote, inner)
		remote.Close()
	}()
	go func() {
		io.Copy(inner, remote)
		inner.Close()
	}()
	return &tunnel{Conn: local, addr: tunnelAddr(addr)}
}

func (t *tunnel) LocalAddr() net.Addr  { return tunnelAddr("ssh") }
func (t *tunnel) RemoteAddr() net.Addr { return t.addr }

type tunnelAddr string

func (tunnelAddr) Network() string  { return "tcp" }
func (a tunnelAddr) String() string { return string(a) }
