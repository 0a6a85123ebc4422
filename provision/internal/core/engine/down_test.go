package engine

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/droverctl/drover/provision/plan"
)

// A unit that has run before and is down is started at once, whether or not the cluster's condition
// is met. A running unit is not changed until it is, and a new one depends on it.
func TestWhatIsDownWaitsForNoCondition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		gate, node := w.thing(plan.ClusterHost, "api", 2*time.Minute), w.thing(plan.ClusterHost, "node", time.Second, id(plan.ClusterHost, "api"))
		gate.waits, gate.item.Condition, gate.err = true, true, errors.New("forwarding is forbidden")
		down, up := w.thing("a", "kubelet", time.Second, node.item.ID, id("a", "settings")), w.thing("b", "kubelet", time.Second, node.item.ID)
		down.fails = true
		joined := w.thing("a", "joined", time.Second, gate.item.ID) // as wanted, and it depends on the condition too
		joined.item.Want = plan.State{"is": "old"}
		down.item.Needs = append(down.item.Needs, joined.item.ID)
		r, s := execute(t, t.Context(), w, 1, plan.State{"is": "old"}, gate, node, joined, w.thing("a", "settings", time.Second), down, up)
		want := "cluster/thing:api failed, cluster/thing:node skipped, a/thing:settings done, a/thing:kubelet done, b/thing:kubelet skipped"
		if got := outcomes(r); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		for _, e := range s.events {
			if e.ID == down.item.ID && e.Time.Sub(s.events[0].Time) > 3*time.Second {
				t.Errorf("it was started after %s", e.Time.Sub(s.events[0].Time))
			}
		}
	})
}
