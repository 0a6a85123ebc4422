package probe

import (
	"context"
	"slices"
	"testing"

	"github.com/droverctl/drover/provision/host"
)

// imish is a BIG-IP whose routing shell prints this as its configuration.
type imish struct {
	host.Reader
	running string
}

func (imish) Name() string { return "f5-a" }

func (b imish) Probe(_ context.Context, c host.Cmd) (host.Result, error) {
	if slices.Contains(c.Argv, RunningConfig) {
		return host.Result{Stdout: []byte(b.running)}, nil
	}
	return host.Result{}, nil
}

// A configuration that was not printed is not an empty one: all of the cluster's side would be
// entered anew, a router-id with it, which ends the sessions of all who have any.
func TestAConfigurationThatWasNotPrinted(t *testing.T) {
	for running, whole := range map[string]bool{
		"": false, "% Permission denied\n": false, "!\nrouter bgp 64512\n neighbor 10.0.0.1 remote-as 6": false, "!\nrouter bgp 64512\n!\nend\n": true, "end\r\n": true,
	} {
		if s, err := RoutingShell(t.Context(), imish{running: running}); (err == nil) != whole {
			t.Errorf("%q: %v, %v", running, s.Texts, err)
		}
	}
}
