package forwarding

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// patience is how long a neighbor or a pod may take to answer.
const patience = 2 * time.Second

// Ask requests Requests TCP connections to service through node, and returns how many were accepted. It resets each
// of them. Both addresses are IPv4. It needs CAP_NET_RAW and takes at most four seconds. An error means that the test
// could not be run, as when the node is not on a network of this host.
func Ask(ctx context.Context, node netip.Addr, service netip.AddrPort) (accepted int, err error) {
	if !node.Is4() || !service.Addr().Is4() {
		return 0, fmt.Errorf("%s and %s must be IPv4 addresses", node, service.Addr())
	}
	own, link, err := neighbor(ctx, node)
	if err != nil {
		return 0, err
	}
	fd, err := listen(link, service.Addr())
	if err != nil {
		return 0, fmt.Errorf("opening a packet socket: %w", err)
	}
	defer unix.Close(fd)
	open := map[netip.AddrPort]segment{}
	for range Requests {
		holder, port, err := reserve(own)
		if err != nil {
			return 0, fmt.Errorf("reserving a port: %w", err)
		}
		defer unix.Close(holder)
		request := segment{from: netip.AddrPortFrom(own, port), to: service, sequence: rand.Uint32(), flags: syn}
		if err := unix.Sendto(fd, request.packet(), 0, link); err != nil {
			return 0, fmt.Errorf("sending to %s: %w", node, err)
		}
		open[request.from] = request
	}
	buffer := make([]byte, 128)
	for end := time.Now().Add(patience); len(open) > 0 && time.Now().Before(end) && ctx.Err() == nil; {
		n, err := unix.Read(fd, buffer)
		if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil {
			return 0, fmt.Errorf("reading answers: %w", err)
		}
		answer, ok := parse(buffer[:n])
		if request, asked := open[answer.to]; ok && asked && answer.accepts(request) {
			delete(open, answer.to)
			request.sequence, request.flags = request.sequence+1, rst
			_ = unix.Sendto(fd, request.packet(), 0, link) // without it, the pod forgets the connection in a minute
		}
	}
	return Requests - len(open), ctx.Err()
}

// neighbor returns this host's address towards a node, and the node's link-layer address.
func neighbor(ctx context.Context, node netip.Addr) (netip.Addr, *unix.SockaddrLinklayer, error) {
	if !isLocal(node) { // no answer would come, and many nodes may wait for their turn
		return netip.Addr{}, nil, fmt.Errorf("%s is not on a network of this host", node)
	}
	// Any packet makes the kernel resolve the address. Port 9 is that of the discard service.
	conn, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(node, 9)))
	if err != nil {
		return netip.Addr{}, nil, err
	}
	defer conn.Close()
	_, _ = conn.Write(nil) // if a firewall rejects it, the address may be known already
	own, err := netip.ParseAddrPort(conn.LocalAddr().String())
	if err != nil {
		return netip.Addr{}, nil, err
	}
	for end := time.Now().Add(patience); time.Now().Before(end) && ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		table, err := os.ReadFile("/proc/thread-self/net/arp")
		if err != nil {
			return netip.Addr{}, nil, err
		}
		mac, device := resolved(string(table), node)
		if mac == nil {
			continue
		}
		on, err := net.InterfaceByName(device)
		if err != nil {
			return netip.Addr{}, nil, err
		}
		ipv4 := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_IP))
		link := &unix.SockaddrLinklayer{Protocol: ipv4, Ifindex: on.Index}
		link.Halen = uint8(copy(link.Addr[:], mac))
		return own.Addr(), link, nil
	}
	return netip.Addr{}, nil, errors.Join(ctx.Err(), fmt.Errorf("%s is not on a network of this host", node))
}

// isLocal reports whether an address is in a network of this host, or whether that cannot be read.
func isLocal(node netip.Addr) bool {
	own, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.Contains(node.AsSlice())
	})
}

// resolved returns the Ethernet address and the device of a node in the kernel's ARP table, or nil. The columns are
// address, hardware type, flags, hardware address, mask and device. The flags of an incomplete entry are 0.
func resolved(table string, node netip.Addr) (net.HardwareAddr, string) {
	for line := range strings.Lines(table) {
		if w := strings.Fields(line); len(w) == 6 && w[0] == node.String() && w[2] != "0x0" {
			if mac, err := net.ParseMAC(w[3]); err == nil && len(mac) == 6 {
				return mac, w[5]
			}
		}
	}
	return nil, ""
}

// listen returns a packet socket that receives only what comes from the given address, so that a busy host does not
// fill its buffer. It listens on all interfaces, because an answer may return on another than the request took.
func listen(link *unix.SockaddrLinklayer, from netip.Addr) (int, error) {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: 12}, // the source address in the IPv4 header
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: binary.BigEndian.Uint32(from.AsSlice()), Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: 128},
		{Code: unix.BPF_RET | unix.BPF_K},
	}
	err = errors.Join(
		unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}),
		unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &unix.Timeval{Usec: 100_000}),
		unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: link.Protocol}),
	)
	if err != nil {
		return 0, errors.Join(err, unix.Close(fd))
	}
	return fd, nil
}

// reserve binds a socket to a free TCP port, so that a request from that port disturbs no connection of this host.
func reserve(own netip.Addr) (fd int, port uint16, err error) {
	if fd, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0); err != nil {
		return 0, 0, err
	}
	var bound unix.Sockaddr
	if err = unix.Bind(fd, &unix.SockaddrInet4{Addr: own.As4()}); err == nil {
		bound, err = unix.Getsockname(fd)
	}
	if at, ok := bound.(*unix.SockaddrInet4); ok {
		return fd, uint16(at.Port), nil
	}
	return 0, 0, errors.Join(err, unix.Close(fd))
}
