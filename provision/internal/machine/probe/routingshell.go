package probe

import (
	"context"
	"fmt"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/host"
)

// The commands that RoutingShell runs on a BIG-IP. Each is also the key of its output in Snapshot.Texts.
const (
	RunningConfig = "show running-config"
	Neighbors     = "show ip bgp neighbors"
	Routes        = "show ip route bgp"
)

// RoutingShell reads the routing configuration, BGP sessions and learned routes of a BIG-IP with imish, its
// routing CLI. Each command takes an SSH round trip, because the shell of a BIG-IP is not suited for scripts.
func RoutingShell(ctx context.Context, h host.Reader) (Snapshot, error) {
	s := Snapshot{Host: h.Name(), Texts: map[string]string{}}
	for _, show := range []string{RunningConfig, Neighbors, Routes} {
		res, err := h.Probe(ctx, host.Cmd{Argv: []string{"imish", "-r", "0", "-e", show}}) // -r 0: route domain 0
		if err != nil {
			return s, err
		}
		if strings.Contains(string(res.Stderr)+string(res.Stdout), "Dynamic routing is not enabled") {
			return s, diag.FixInline.Wrap(fmt.Errorf("%s: imish says that dynamic routing is not enabled", h.Name()),
				"with a licence for routing, run `tmsh modify net route-domain 0 routing-protocol add { BGP }` on each unit: it is not synced")
		}
		if res.Exit != 0 {
			return s, fmt.Errorf("%s: imish %q: exit code %d: %s", h.Name(), show, res.Exit, strings.TrimSpace(string(res.Stderr)+string(res.Stdout)))
		}
		s.Texts[show] = string(res.Stdout)
	}
	// Require a complete configuration. imish may print a message instead, for example while its daemon starts,
	// and that would be mistaken for a configuration without BGP.
	if have := strings.TrimSpace(s.Texts[RunningConfig]); have != "end" && !strings.HasSuffix(have, "\nend") {
		return s, fmt.Errorf("%s: imish %q prints no whole configuration, which ends with `end`: it ends with %q", h.Name(), RunningConfig, have[strings.LastIndex(have, "\n")+1:])
	}
	return s, nil
}
