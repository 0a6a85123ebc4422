package bgp

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestParseNeighbors(t *testing.T) {
	got, err := ParseNeighbors(read(t, "neighbors.txt"))
	if err != nil {
		t.Fatal(err)
	}
	want := []Session{
		{Peer: addr("10.90.0.21"), AS: 64512, State: Established, Uptime: "00:00:43", Prefixes: 2, Name: "prod1"},
		{Peer: addr("10.90.0.22"), AS: 64512, State: "Connect", Name: "prod1", Reason: "Hold Timer Expired"},
		{Peer: addr("10.90.0.31"), AS: 65001, State: "Idle", Reason: "administratively shut down"},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %+v", got)
	}
	if got, err := ParseNeighbors("\n"); len(got) != 0 || err != nil {
		t.Errorf("without neighbors: %v, %v", got, err)
	}
}

func TestParseRoutes(t *testing.T) {
	got, err := ParseRoutes(read(t, "routes.txt"))
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"0.0.0.0/0 [10.90.0.1]",
		"10.100.0.0/26 [10.90.0.21]",
		"10.100.0.64/26 [10.90.0.22]",
		"10.101.0.0/16 [10.90.0.21 10.90.0.22]",
		"10.100.235.192/26 [10.90.0.23]",
		"10.102.0.0/16 []",
		"10.103.0.0/16 [10.90.0.21]",
	}
	var have []string
	for _, r := range got {
		have = append(have, fmt.Sprint(r.Prefix, r.NextHops))
	}
	for i := range want {
		want[i] = strings.Replace(want[i], " [", "[", 1)
	}
	for i := range have {
		have[i] = strings.Replace(have[i], " [", "[", 1)
	}
	if !slices.Equal(have, want) {
		t.Errorf("got %q", have)
	}
	if got, err := ParseRoutes("\nGateway of last resort is not set\n"); len(got) != 0 || err != nil {
		t.Errorf("without routes: %v, %v", got, err)
	}
}

func TestParseBIRD(t *testing.T) {
	got, err := ParseBIRD(read(t, "bird.txt"))
	if err != nil {
		t.Fatal(err)
	}
	want := []Session{
		{Peer: addr("10.90.0.22"), State: Established, Uptime: "16:59:04", Name: "Mesh_10_90_0_22"},
		{Peer: addr("10.90.0.5"), State: "Active", Uptime: "16:59:01", Name: "Global_10_90_0_5", Reason: "Socket: Connection refused"},
		{Peer: addr("10.90.0.6"), State: "OpenSent", Uptime: "2026-11-23", Name: "Global_10_90_0_6_port_1179"},
		{Peer: addr("10.90.0.7"), State: "Idle", Uptime: "16:59:01", Name: "Node_10_90_0_7", Reason: "down"},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %+v", got)
	}
	got, err = ParseBIRD(read(t, "bird-all.txt"))
	if err != nil {
		t.Fatal(err)
	}
	if want := []Session{{Peer: addr("10.90.0.5"), AS: 64513, State: Established, Uptime: "16:59:02", Prefixes: 2, Announced: 3, Name: "Global_10_90_0_5"}}; !slices.Equal(got, want) {
		t.Errorf("got %+v", got)
	}
}

// A failed query is an error and never an empty table.
func TestParsersRefuse(t *testing.T) {
	parsers := map[string]func(string) error{
		"neighbors": func(s string) error { _, err := ParseNeighbors(s); return err },
		"routes":    func(s string) error { _, err := ParseRoutes(s); return err },
		"bird":      func(s string) error { _, err := ParseBIRD(s); return err },
	}
	for name, parse := range parsers {
		for _, bad := range []string{"% BGP is not running\n", "imish: failed to connect to any daemons\n", "    ^\n% Invalid input detected at '^' marker.\n"} {
			if parse(bad) == nil {
				t.Errorf("%s takes %q", name, bad)
			}
		}
	}
	for name, bad := range map[string]string{
		"bird":      "",
		"neighbors": "BGP neighbor is 10.0.0.1, remote AS 64512, local AS 1, internal link\n",
		"routes":    "B       10.0.0.0 [200/0] via 10.1.20.20\n",
	} {
		if parsers[name](bad) == nil {
			t.Errorf("%s takes %q", name, bad)
		}
	}
	wantError(t, parsers["neighbors"]("% BGP is not running\n"), "the BIG-IP answers: % BGP is not running")
}

func FuzzParsers(f *testing.F) {
	for _, name := range []string{"neighbors.txt", "routes.txt", "bird.txt", "bird-all.txt"} {
		f.Add(read(f, name))
	}
	f.Fuzz(func(t *testing.T, text string) {
		for name, parse := range map[string]func(string) ([]Session, error){"neighbors": ParseNeighbors, "bird": ParseBIRD} {
			list, err := parse(text)
			if err != nil && len(list) > 0 {
				t.Errorf("%s: sessions and an error", name)
			}
			for _, s := range list {
				if !s.Peer.IsValid() || s.State == "" || s.Prefixes < 0 {
					t.Errorf("%s: %+v", name, s)
				}
			}
		}
		routes, err := ParseRoutes(text)
		if err != nil && len(routes) > 0 {
			t.Error("routes and an error")
		}
		for _, r := range routes {
			if !r.Prefix.IsValid() {
				t.Errorf("%+v", r)
			}
		}
	})
}
