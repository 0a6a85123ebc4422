package removal

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/plan"
)

// The steps that describe a node's state must exist in the removal under the same IDs. With a wrong
// ID, an interrupted removal would look as if it had not started.
func TestLeavingNamesWhatThereIs(t *testing.T) {
	former := Node{Machine: cluster.Machine{Name: "n2", Address: netip.MustParseAddr("10.90.0.22"), Node: kube.NodeState{UID: "u"}}, Reached: true, Replaced: true, Connection: "n2@10.90.0.22"}
	for _, n := range []Node{master("m2", 2, true), former} {
		var there []plan.ID
		for _, r := range Of(inputs(n), nil).Resources {
			there = append(there, r.Item().ID)
		}
		l := n.Leaving(LeftCordoned)
		if !slices.Contains(there, l.Done) || !slices.Contains(l.Takes, l.Done) {
			t.Errorf("%s is done with %s, which is none of %v", n.Name, l.Done, there)
		}
		for _, id := range l.Takes {
			if !slices.Contains(there, id) && (n.Master || id.What() != "control-plane:stopped") {
				t.Errorf("%s: there is no %s: %v", n.Name, id, there)
			}
		}
	}
	if got := Emptying("n2", LeftCordoned); got.Done != Drained("n2", NoHostCheck, Drain{}).ID || len(got.Takes) > 0 {
		t.Errorf("%+v", got)
	}
}
