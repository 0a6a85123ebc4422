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

// DialContext connects to an address as the host sees it, through the
// connection: a net.Conn for HTTP and gRPC clients.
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
		return nil, &host.UnreachableError{Host: c.hop.Name, Op: op, Err: err, Lost: true,
			Fix: fmt.Sprintf("write `AllowTcpForwarding local` into its sshd_config, at least for %s, and reload sshd", c.hop.User)}
	case c.link.err() != nil:
		return nil, c.unreachable(op, c.link.err())
	case ctx.Err() != nil:
		return nil, c.unreachable(op, context.Cause(ctx))
	}
	return nil, c.unreachable(op, err)
}

// tunnel is one end of a pipe whose other end is copied to and from the far
// side. The pipe is what gives it deadlines, which SSH channels do not have and
// clients rely on.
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
