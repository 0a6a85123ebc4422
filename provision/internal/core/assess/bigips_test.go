package assess

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

func TestConnectionsOfABigIP(t *testing.T) {
	dns := netip.MustParseAddrPort("10.101.0.10:53")
	failing, untried := probe.Connections{To: dns, Tried: 16, Failed: 3}, probe.Connections{To: dns, Err: errors.New("exit code 127")}
	for name, c := range map[string]struct {
		found  probe.Connections
		waived bool
		faults []string
		unseen string
	}{
		"all answer":      {found: probe.Connections{To: dns, Tried: 16}},
		"some fail":       {found: failing, faults: []string{"f5: 3 of 16 connections from it to the service address 10.101.0.10:53 fail"}},
		"fail, waived":    {found: failing, waived: true},
		"untried":         {found: untried, unseen: "f5 could not try whether it reaches the service address 10.101.0.10:53: exit code 127"},
		"untried, waived": {found: untried, waived: true},
	} {
		a := healthy()
		a.Cluster.BigIPs = []inventory.BigIP{{Name: "f5"}}
		if c.waived {
			a.Cluster.Preflight.Waivers = []inventory.Waiver{{Check: unreachableCheck, Hosts: []string{"f5"}}}
		}
		a.State.Probes["f5"] = probe.Snapshot{Service: c.found}
		a.findHealthFaults(time.Now())
		wantFaults(t, name, a, c.faults...)
		if got, _, _ := strings.Cut(strings.Join(a.Unseen, "\n"), "; fix: "); got != c.unseen {
			t.Errorf("%s: not seen: %q, want %q", name, got, c.unseen)
		}
	}
}
