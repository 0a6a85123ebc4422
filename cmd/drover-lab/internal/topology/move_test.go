package topology

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func TestMove(t *testing.T) {
	lab, err := Build("lab", "", []Host{
		{Name: "a", Role: Node, Address: netip.MustParseAddr("10.1.0.1")},
		{Name: "b", Role: Node, Address: netip.MustParseAddr("10.1.0.2")},
	})
	if err != nil {
		t.Fatal(err)
	}
	for to, want := range map[string]string{
		"10.1.0.1":   "fabric 10.1.0.1/24} 10.1.0.254",
		"10.1.0.9":   "fabric 10.1.0.9/24} 10.1.0.254",
		"10.1.7.9":   "subnet7 10.1.7.9/24} 10.1.7.254",
		"10.1.0.2":   "is taken",
		"10.1.0.252": "is taken",
		"10.1.7.254": "is taken",
		"10.1.7.255": "is an end",
		"10.2.0.1":   "outside 10.1.0.0/16",
	} {
		moved, err := lab.Move("a", netip.MustParseAddr(to))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(moved.Machines[0].Interfaces[0], moved.Machines[0].Routes[0].Via)
		}
		if !strings.Contains(got, want) {
			t.Errorf("to %s: %s, want %s", to, got, want)
		}
	}
}
