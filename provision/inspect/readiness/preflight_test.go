package readiness

import (
	"fmt"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/operation/remove"
	"github.com/droverctl/drover/provision/plan"
)

// The preflight tells of hosts that are to join what apply would: too few cores, and of members
// nothing.
func TestPreflightJudgesNewHosts(t *testing.T) {
	for _, test := range []struct {
		members []bool // m1, n1
		want    string
	}{{[]bool{false, false}, "[master-cpu]"}, {[]bool{true, false}, "[]"}} {
		v := Survey{Cluster: &inventory.Cluster{
			KubeMasters: []inventory.Host{{Name: "m1", Role: inventory.RoleMaster}},
			KubeNodes:   []inventory.Host{{Name: "n1", Role: inventory.RoleNode}},
		}}
		for i, name := range []string{"m1", "n1"} {
			f := Facts{Host: name, CPUs: 1, Memory: 8 << 30, Swap: 1 << 30}
			f.Drover.Member = test.members[i]
			v.Facts = append(v.Facts, f)
		}
		got := []string{}
		for _, c := range capacityOfNew(v) {
			got = append(got, c.ID)
		}
		if fmt.Sprint(got) != test.want {
			t.Errorf("%v: %v, not %s", test.members, got, test.want)
		}
	}
}

// Nothing has to be well on a host that is to go, but on one that takes another's place.
func TestWhoIsToGoNeedsNoPreflight(t *testing.T) {
	c := &inventory.Cluster{KubeNodes: []inventory.Host{{Name: "n1"}, {Name: "n2"}}}
	s := checkerOf(c, remove.Operation{Options: remove.Options{Names: []string{"n2"}}})
	p := plan.Plan{Changes: []plan.Change{
		{Item: plan.Item{ID: "n1/file:/x"}, Action: plan.Create}, {Item: plan.Item{ID: "n2/reset:drover"}, Action: plan.Delete},
	}}
	if got := s.touched(p); !got["n1"] || got["n2"] {
		t.Errorf("%v", got)
	}
	s = checkerOf(c, remove.Replace{Options: remove.Options{Names: []string{"n2"}}})
	if got := s.touched(p); !got["n2"] {
		t.Errorf("who takes a place: %v", got)
	}
}

// checkerOf returns a checker with an empty observation.
func checkerOf(c *inventory.Cluster, o operation.Operation) *planChecker {
	found := assess.Result{Cluster: c, Selection: o.Select(c, nil), State: &observed.State{}}
	return &planChecker{Result: found, hosts: surveyor{observed.ReadOnly(c, fleet.Options{})}}
}
