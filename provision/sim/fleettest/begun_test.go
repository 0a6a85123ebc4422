package fleettest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// A simulated host understands the real start script: a unit that became ready after a run had given up
// is not started again, unless it was restarted meanwhile.
func TestStartIsNoted(t *testing.T) {
	for name, meanwhile := range map[string]func(*hosttest.Host){"kept": func(*hosttest.Host) {}, "rebooted": (*hosttest.Host).Reboot} {
		t.Run(name, func(t *testing.T) {
			h, m := &Host{Name: "m1"}, hosttest.New(t, "m1")
			m.HandleScript("# drover start", h.startUnit)
			m.Edit(func(s *hosttest.State) {
				if err := s.Put(manifests.UnitDir+"/"+manifests.APIServerUnit, "", 0o644, "root:root"); err != nil {
					t.Fatal(err)
				}
			})
			apply := func(ready error) error {
				u := resource.Unit{Host: "m1", Name: manifests.APIServerUnit, Deadline: 50 * time.Millisecond,
					Ready: func(context.Context, resource.Env, plan.Action) func(context.Context) error {
						return func(context.Context) error { return ready }
					}}
				return u.Apply(t.Context(), resource.Env{Hosts: map[string]host.Writer{"m1": m}}, plan.Change{
					Item: u.Item(), Action: plan.Update, Before: plan.State{"active": "active", "enabled": "enabled", "inputs": "unknown"},
				})
			}
			starts := func() int { return m.State().Units[manifests.APIServerUnit].Starts }
			if err := apply(errors.New("not ready")); err == nil || starts() != 1 {
				t.Fatalf("%d starts, %v", starts(), err)
			}
			meanwhile(m)
			before := starts()
			if err := apply(nil); err != nil || (starts() == before) != (name == "kept") {
				t.Errorf("%d starts, %d before: %v", starts(), before, err)
			}
		})
	}
}
