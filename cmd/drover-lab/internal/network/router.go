package network

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"
)

// This file has what a process outside a router needs to serve virtual addresses in the router's network namespace.

// Identity tells a party's network namespace from those of its earlier boots, as long as a socket in those is open.
// It is 0 while the party has none.
func Identity(lab, party string) uint64 {
	var s unix.Stat_t
	if ns := Namespace(lab, party); !made(ns) || unix.Stat(namespaceDir+"/"+ns, &s) != nil {
		return 0
	}
	return s.Ino
}

// Sockets returns a Control function for net.Dialer and net.ListenConfig that replaces a new IPv4 socket by one in a
// namespace. Unlike a dial inside Enter, it does not occupy a thread while it waits. Options that were set are lost.
func Sockets(namespace string) func(network, address string, c syscall.RawConn) error {
	return func(_, _ string, c syscall.RawConn) (err error) {
		failed := c.Control(func(fd uintptr) {
			err = Enter(namespace, func() error { return replaceSocket(int(fd)) })
		})
		return errors.Join(failed, err)
	}
}

// replaceSocket puts a socket of the same kind, made by this thread, in the place of fd.
func replaceSocket(fd int) error {
	kind, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TYPE)
	if err != nil {
		return err
	}
	protocol := 0
	if kind == unix.SOCK_RAW {
		if protocol, err = unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_PROTOCOL); err != nil {
			return err
		}
	}
	made, err := unix.Socket(unix.AF_INET, kind|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, protocol)
	if err != nil {
		return err
	}
	defer unix.Close(made)
	return unix.Dup3(made, fd, unix.O_CLOEXEC)
}

// The routing tables 1001 to 1254 and the marks below 255 belong to the router's connections.service.
const (
	virtualProtocol = 200  // marks the routes of virtual addresses
	divertTable     = 2000 // delivers every packet locally; also the mark that selects it
)

// SetVirtualAddresses makes a router take the packets and answer ARP for the addresses in add, and not for those in remove.
// They are local routes, not addresses of an interface, so the routing daemon does not see them.
func SetVirtualAddresses(ctx context.Context, namespace string, add, remove []netip.Addr) error {
	var lines []string
	for _, a := range add {
		lines = append(lines, fmt.Sprintf("route replace local %s dev lo table local proto %d", a, virtualProtocol))
	}
	for _, a := range remove {
		lines = append(lines, fmt.Sprintf("route del local %s dev lo table local proto %d", a, virtualProtocol))
	}
	return ip(ctx, namespace, lines...)
}

// PrepareVirtualServers removes the virtual addresses that an earlier process left in a router. It also has packets
// for transparent sockets delivered, which the router would forward: the answers of members to clients' addresses.
func PrepareVirtualServers(ctx context.Context, namespace string) error {
	rule := fmt.Sprintf("priority 100 fwmark %[1]d table %[1]d", divertTable)
	err := ip(ctx, namespace,
		fmt.Sprintf("route flush table local proto %d", virtualProtocol),
		fmt.Sprintf("route replace local default dev lo table %d", divertTable))
	if err != nil {
		return err
	}
	_ = ip(ctx, namespace, "rule del "+rule) // there is none, except after an earlier process
	if err := ip(ctx, namespace, "rule add "+rule); err != nil {
		return err
	}
	// Otherwise closed connections use up the ports towards a member at 470 a second, and then the table of connections.
	if _, err := inside(ctx, namespace, "", "sysctl", "-q", "-e", "-w",
		"net.ipv4.tcp_tw_reuse=1", "net.netfilter.nf_conntrack_tcp_timeout_time_wait=10"); err != nil {
		return err
	}
	_, err = inside(ctx, namespace, fmt.Sprintf(`table ip virtuals
delete table ip virtuals
table ip virtuals {
	chain answers { type filter hook prerouting priority mangle + 1; socket transparent 1 meta mark set %d; }
}
`, divertTable), "nft", "-f", "-")
	return err
}
