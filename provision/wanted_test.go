package provision

import (
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/assess"
	"github.com/droverctl/drover/provision/internal/observed"
	"github.com/droverctl/drover/provision/internal/versions"
)

// What was rendered before the hosts were looked at serves a run on which nothing differs, but no upgrade: units
// that an interrupted one left with new programs would have no way back.
func TestAnUpgradeIsRenderedAnew(t *testing.T) {
	c := &inventory.Cluster{Name: "c"}
	s := &rendering{client: &Client{cluster: c}, Result: assess.Result{Cluster: c, State: &observed.State{}}}
	if s.Scope = observed.Whole(s.Cluster); !s.isAsAssumed() {
		t.Error("a run on which nothing differs is rendered anew")
	}
	if s.Scope.Upgrade = (&versions.Request{}); s.isAsAssumed() {
		t.Error("an upgrade is not")
	}
}
