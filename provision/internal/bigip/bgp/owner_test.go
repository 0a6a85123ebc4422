package bgp

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
)

// Two clusters with the same name do not remove each other's neighbors from a BIG-IP.
func TestAnotherClusterOfThatName(t *testing.T) {
	first := testPeering()
	first.UID = "AA:AA"
	running := strings.Join(Render(first), "\n")
	unmarked := first
	unmarked.UID = ""
	second := testPeering()
	second.Known = nil
	second.UID, second.Neighbors = "BB:BB", []Neighbor{{Name: "kube-node-1", Address: netip.MustParseAddr("10.91.0.21"), Services: true}}
	for name, text := range map[string]string{"marked": running, "made before there were marks": strings.Join(Render(unmarked), "\n")} {
		for _, uid := range []string{"BB:BB", ""} { // also when a new cluster is planned
			second.UID = uid
			lines, err := Delta(text, second)
			if others := (*ForeignGroupError)(nil); !errors.As(err, &others) || len(lines) > 0 {
				t.Errorf("%s, UID %q: %q, %v", name, uid, lines, err)
			}
		}
	}
	if lines, err := Delta(running, first); err != nil || len(lines) > 0 {
		t.Errorf("its own: %q, %v", lines, err)
	}
}

// A group without a UID, or with that of a previous cluster, belongs to the cluster if all of its
// neighbors do. With the new UID, other neighbors can be removed later.
func TestAGroupIsTakenOver(t *testing.T) {
	p := testPeering()
	for _, uid := range []string{"", "AA:AA"} {
		p.UID = uid
		running := strings.Join(Render(p), "\n")
		now := p
		now.UID = "BB:BB"
		lines, err := Delta(running, now)
		if err != nil || len(lines) != 2 || lines[1] != " neighbor prod1 description drover cluster BB:BB" {
			t.Errorf("marked %q: %q, %v", uid, lines, err)
		}
		going := now
		gone := going.Neighbors[0]
		going.Neighbors, going.Known = going.Neighbors[1:], []netip.Addr{gone.Address}
		if _, err := Delta(running, going); err != nil {
			t.Errorf("a host that is to go is a stranger: %v", err)
		}
	}
}
