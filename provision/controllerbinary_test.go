package provision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// A drover for another platform installs no controller, keeps those that are there, and says what to do.
func TestControllerWithoutABinary(t *testing.T) {
	c, problems := inventory.Load("../examples/production")
	if c == nil {
		t.Fatal(problems)
	}
	client := NewClient(c, Options{Controller: Binary{Version: "v1.2.0"}})
	defer client.Close()
	keys, err := trust.Generate(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	c.Capacity = inventory.Capacity{} // no reservations, which need the hosts' hardware
	masters := inventory.Names(c.KubeMasters)
	probes := map[string]probe.Snapshot{}
	for i, version := range []string{"v1.1.0", "v1.2.0"} {
		probes[masters[i]] = probe.Snapshot{
			Texts: map[string]string{membership.Path: membership.New(c, "uid", masters[i]).Text()},
			Files: map[string]probe.File{"/opt/drover/drover-controller/current": {Link: version}},
		}
	}
	w := client.rendering(assess.Result{Cluster: c, Selection: observed.Whole(c), State: &observed.State{Probes: probes, Access: &cluster.Client{Bundle: keys}}})
	warnings := w.controllerWarnings()
	if len(warnings) != 2 || !strings.Contains(warnings[0], "not installed on "+masters[2]) ||
		!strings.Contains(warnings[1], "older version on "+masters[0]+". ") || !strings.Contains(warnings[1], "DROVER_CONTROLLER") {
		t.Errorf("warnings: %q", warnings)
	}
	rs, err := desired.Hosts(w.inputs())
	if err != nil {
		t.Fatal(err)
	}
	var kept []string
	for _, r := range rs {
		if id := r.Item().ID; desired.OfController(id) {
			kept = append(kept, id.Host())
		}
		if p, ok := r.(resource.Program); ok {
			if have, err := p.Observe(t.Context(), resource.Observation{Hosts: probes}); err != nil || !have.Equal(p.Item().Want) {
				t.Errorf("%s: %v, %v", p.Host, have, err)
			}
		}
	}
	if kept = slices.Compact(kept); !slices.Equal(kept, masters[:2]) {
		t.Errorf("a controller is wanted on %q", kept)
	}
}
