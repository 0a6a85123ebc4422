package listener

import (
	_ "embed"
	"fmt"
	"net/netip"

	"github.com/droverctl/drover/provision/host"
)

//go:embed sockets.sh
var socketsScript host.Code

// SocketsScript defines two shell functions. `listening FILE` prints the inode and the local address of each
// listening socket in /proc/net/tcp or /proc/net/tcp6. `listens ADDRESS` succeeds if a socket listens on an address
// from ProcAddress.
//
// Both stop at the first connection: the kernel lists the listening sockets first (proc_net_tcp in its documentation).
// The shell reads byte by byte, so the whole table of a host with 100,000 connections would take it seconds.
func SocketsScript() host.Code { return socketsScript }

// ProcAddress formats an IPv4 address as /proc/net/tcp does on a little-endian host.
func ProcAddress(a netip.AddrPort) string {
	b := a.Addr().As4()
	return fmt.Sprintf("%02X%02X%02X%02X:%04X", b[3], b[2], b[1], b[0], a.Port())
}
