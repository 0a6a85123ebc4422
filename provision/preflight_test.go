package provision

import (
	"fmt"
	"testing"

	"github.com/droverctl/drover/inventory"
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
