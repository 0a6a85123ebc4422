package provision

import (
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/assess"
	"github.com/droverctl/drover/provision/internal/observed"
)

// What was rendered before the hosts were looked at serves a run on which nothing differs, but no upgrade: units
// that an interrupted one left with new programs would have no way back.
func TestAnUpgradeIsRenderedAnew(t *testing.T) {
	s := &rendering{client: &Client{}, Result: assess.Result{Cluster: &inventory.Cluster{Name: "c"}, State: &observed.State{}}}
	if s.Scope = observed.Whole(s.Cluster); !s.isAsAssumed() {
		t.Error("a run on which nothing differs is rendered anew")
	}
	if s.Scope.Upgrades = true; s.isAsAssumed() {
		t.Error("an upgrade is not")
	}
}
