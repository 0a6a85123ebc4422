package ssh

import (
	"net"
	"net/netip"
	"strings"

	"golang.org/x/crypto/ssh"
)

// Reached describes the server of a connection, with the values that an inventory needs to connect to it without an ssh_config
// alias.
type Reached struct {
	Address netip.Addr // invalid if the host is behind a jump host
	Port    int
	HostKey string // the verified key, in the format of host_key in the inventory
}

// Reached returns the address, port and host key of the server.
func (c *Conn) Reached() Reached {
	r := Reached{Port: c.hop.Port, HostKey: strings.TrimSpace(string(ssh.MarshalAuthorizedKey(bareKey(c.link.hostKey))))}
	if at, ok := c.link.RemoteAddr().(*net.TCPAddr); ok && c.hop.via == nil {
		r.Address = at.AddrPort().Addr().Unmap()
	}
	return r
}
