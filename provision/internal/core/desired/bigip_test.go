package desired

import (
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// The route filter of a BIG-IP accepts only the cluster's prefixes, unless other routes are in use.
func TestABigIPKeepsRoutesThatAreInUse(t *testing.T) {
	_, rs := handMade(t)
	of := map[string]resource.Resource{}
	for _, r := range rs {
		of[string(r.Item().ID)] = r
	}
	for routes, filtered := range map[string]bool{
		"": true,
		"B       192.0.2.0/24 [200/0] via 10.90.0.21, external, 00:00:43\n": false,
	} {
		s := seen(rs)
		snap := s.Hosts["f5-a"]
		snap.Texts = map[string]string{probe.Routes: routes}
		s.Hosts["f5-a"] = snap
		state, err := of["f5-a/bgp:neighbors"].Observe(t.Context(), s)
		if err != nil {
			t.Fatal(err)
		}
		if text := state["configuration"]; strings.Contains(text, "neighbor c1 prefix-list drover-c1 in") != filtered || !strings.Contains(text, "neighbor 10.90.0.21") {
			t.Errorf("with the routes %q: %s", routes, text)
		}
	}
}

// Too many services of the users do not fail a run.
func TestManyPrefixesAreNotAmiss(t *testing.T) {
	many := bgp.Finding{Kind: bgp.ManyPrefixes, Host: "n1", Text: "it announces 3000 prefixes"}
	if err := findingsError([]bgp.Finding{many}); err != nil {
		t.Error(err)
	}
	if err := findingsError([]bgp.Finding{many, {Kind: bgp.NoRoute, Text: "there is no route"}}); err == nil || err.Error() != "there is no route" {
		t.Errorf("got %v", err)
	}
}
