package forwarding

import (
	"encoding/binary"
	"net/netip"
	"slices"
)

// Requests is how many connections Ask requests. kube-proxy picks an endpoint for each at random, so that many reach
// all of a few endpoints, except with a chance below one in ten thousand.
const Requests = 24

// The flags of a TCP segment (RFC 9293, section 3.1).
const (
	syn = 0x02
	rst = 0x04
	ack = 0x10
)

const (
	headerLength = 20 // in bytes, of an IPv4 or a TCP header without options
	protocolTCP  = 6
)

// segment is a TCP segment over IPv4, without options and data.
type segment struct {
	from, to     netip.AddrPort
	sequence     uint32
	acknowledges uint32
	flags        byte
}

// packet returns the segment as an IPv4 packet.
func (s segment) packet() []byte {
	be := binary.BigEndian
	addresses := slices.Concat(s.from.Addr().AsSlice(), s.to.Addr().AsSlice())
	// Version and header length, total length, don't fragment, time to live, protocol.
	ip := append([]byte{0x45, 0, 0, 2 * headerLength, 0, 0, 0x40, 0, 64, protocolTCP, 0, 0}, addresses...)
	be.PutUint16(ip[10:], checksum(ip))
	tcp := make([]byte, headerLength)
	be.PutUint16(tcp, s.from.Port())
	be.PutUint16(tcp[2:], s.to.Port())
	be.PutUint32(tcp[4:], s.sequence)
	be.PutUint32(tcp[8:], s.acknowledges)
	tcp[12], tcp[13] = headerLength/4<<4, s.flags
	be.PutUint16(tcp[14:], 0xffff) // the window
	be.PutUint16(tcp[16:], checksum(slices.Concat(addresses, []byte{0, protocolTCP, 0, headerLength}, tcp)))
	return append(ip, tcp...)
}

// parse returns the TCP header of an IPv4 packet, or false if the packet has none.
func parse(p []byte) (segment, bool) {
	if len(p) < headerLength || p[0]>>4 != 4 || p[9] != protocolTCP || len(p) < int(p[0]&15)*4+headerLength {
		return segment{}, false
	}
	be, tcp := binary.BigEndian, p[int(p[0]&15)*4:]
	return segment{
		from:     netip.AddrPortFrom(netip.AddrFrom4([4]byte(p[12:])), be.Uint16(tcp)),
		to:       netip.AddrPortFrom(netip.AddrFrom4([4]byte(p[16:])), be.Uint16(tcp[2:])),
		sequence: be.Uint32(tcp[4:]), acknowledges: be.Uint32(tcp[8:]), flags: tcp[13],
	}, true
}

// accepts reports whether s accepts the connection that request asks for. A refusal does not count: it may come from
// the node's own firewall.
func (s segment) accepts(request segment) bool {
	return s.from == request.to && s.to == request.from && s.flags&(syn|ack|rst) == syn|ack && s.acknowledges == request.sequence+1
}

// checksum returns the Internet checksum (RFC 1071) of an even number of bytes.
func checksum(b []byte) uint16 {
	var sum uint32
	for pair := range slices.Chunk(b, 2) {
		sum += uint32(binary.BigEndian.Uint16(pair))
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return ^uint16(sum)
}
