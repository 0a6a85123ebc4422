package desired

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/plan"
)

// After an outage, the API reports nodes as Ready that have failed in the meantime. So nodes must send a
// heartbeat first, unless their state was known when the plan was made.
func TestANodeThatIsSilentSinceAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		renewed := map[string]time.Time{} // when each node renews its lease
		read := func(context.Context, *cluster.Client) (map[string]string, error) {
			versions := map[string]string{"n1": "before", "n2": "before"}
			for node, at := range renewed {
				if !time.Now().Before(at) {
					versions[node] = "since"
				}
			}
			return versions, nil
		}
		ready := func(context.Context, *cluster.Client) error { return nil } // as the API reports
		gate := resource.Gate{Name: gateNodes, What: "all nodes to be Ready", Limit: readyLimit, Check: ready, Anew: afterHeartbeats([]string{"n1", "n2"}, read, ready)}
		apply := func(a plan.Action) (time.Duration, error) {
			start := time.Now()
			err := gate.Apply(t.Context(), resource.Env{}, plan.Change{Action: a})
			return time.Since(start), err
		}
		if took, err := apply(plan.Create); err != nil || took > time.Second {
			t.Errorf("what was seen: %v after %s", err, took)
		}
		renewed["n1"] = time.Now().Add(5 * time.Second)
		if took, err := apply(plan.Look); err == nil || took < readyLimit || !strings.Contains(err.Error(), "what the API says of n2 may be old") {
			t.Errorf("a node that stays silent: %v after %s", err, took)
		}
		renewed["n1"], renewed["n2"] = time.Now().Add(4*time.Second), time.Now().Add(7*time.Second)
		if took, err := apply(plan.Look); err != nil || took < 7*time.Second || took > 10*time.Second {
			t.Errorf("all have sent a heartbeat: %v after %s", err, took)
		}
	})
}
