package observed

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/plan"
)

// What was asked ahead counts for the cluster whose keys the first master keeps.
func TestPrefetched(t *testing.T) {
	cluster := &inventory.Cluster{KubeMasters: []inventory.Host{{Name: "m1"}, {Name: "m2"}}}
	id := plan.NewID(plan.ClusterHost, "object", "Namespace default")
	for name, test := range map[string]struct {
		verdict identity.Result
		want    int
	}{
		"the first master's":  {identity.Result{Phase: identity.Existing, CAHolder: "m1"}, 1},
		"another's":           {identity.Result{Phase: identity.Existing, CAHolder: "m2"}, 0},
		"one yet to be begun": {identity.Result{Phase: identity.New, CAHolder: "m1"}, 0},
	} {
		ctx, stop := context.WithCancel(t.Context())
		p := &prefetch{states: map[plan.ID]plan.State{id: {"fields": "as wanted"}}, stop: stop, done: make(chan struct{})}
		close(p.done)
		c := collector{Source: Source{Cluster: cluster}, State: &State{Result: test.verdict, Access: Source{Cluster: cluster}.Access(nil, nil)}, ahead: p}
		if got := c.prefetched(); len(got) != test.want {
			t.Errorf("%s: %v", name, got)
		}
		if p.end(); ctx.Err() == nil {
			t.Errorf("%s: it goes on", name)
		}
	}
}

// In a large fleet the others are probed when the first master was, and do not wait long for one
// that cannot be; in a small one none waits.
func TestFirstMasterFirst(t *testing.T) {
	for name, test := range map[string]struct {
		hosts  int
		probed time.Duration // when the first master was
		want   time.Duration
	}{
		"a large fleet":                        {largeFleet + 1, 10 * time.Millisecond, 10 * time.Millisecond},
		"a large fleet without a first master": {largeFleet + 1, time.Hour, firstMasterHeadStart},
		"a small one":                          {largeFleet, time.Hour, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := &inventory.Cluster{KubeMasters: []inventory.Host{{Name: "m1"}}}
				c := collector{Source: Source{Cluster: cluster}, wanted: make(chan struct{}), probed: make(chan struct{})}
				for i := range test.hosts {
					c.want.Hosts = append(c.want.Hosts, inventory.Host{Name: fmt.Sprintf("m%d", i+1)})
				}
				close(c.wanted)
				start, known := time.Now(), c.firstMasterFirst(t.Context())
				timer := time.AfterFunc(test.probed, func() { close(c.probed) })
				defer timer.Stop()
				<-known("m1")
				first := time.Since(start)
				<-known("m2")
				if others := time.Since(start); first != 0 || others != test.want {
					t.Errorf("the first after %s, the others after %s, want 0s and %s", first, others, test.want)
				}
			})
		})
	}
}
