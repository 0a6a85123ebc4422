package forwarding

import (
	"net/netip"
	"testing"
)

func TestOnlyAnAcceptedConnectionCounts(t *testing.T) {
	client, service := netip.MustParseAddrPort("10.0.0.11:40000"), netip.MustParseAddrPort("10.101.0.10:53")
	request := segment{from: client, to: service, sequence: 0xffffffff, flags: syn}
	for name, c := range map[string]struct {
		answer segment
		want   bool
	}{
		"accepted":           {segment{service, client, 7, 0, syn | ack}, true},
		"refused":            {segment{service, client, 7, 0, rst | ack}, false},
		"of another request": {segment{service, client, 7, 1, syn | ack}, false},
		"not translated":     {segment{netip.MustParseAddrPort("10.100.0.2:53"), client, 7, 0, syn | ack}, false},
	} {
		got, ok := parse(c.answer.packet())
		if !ok || got != c.answer || got.accepts(request) != c.want {
			t.Errorf("%s: parsed %+v, %v; want it to accept: %v", name, got, ok, c.want)
		}
	}
	whole := request.packet()
	for n := range whole {
		if _, ok := parse(whole[:n]); ok {
			t.Errorf("%d bytes are taken for a segment", n)
		}
	}
}

// The example is that of RFC 1071, section 3.
func TestChecksum(t *testing.T) {
	if got := checksum([]byte{0x00, 0x01, 0xf2, 0x03, 0xf4, 0xf5, 0xf6, 0xf7}); got != ^uint16(0xddf2) {
		t.Errorf("got %#x", got)
	}
}
