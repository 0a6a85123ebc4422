package desired

import (
	"context"

	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/puppet"
	"github.com/droverctl/drover/provision/plan"
)

// puppetAgent returns a step that re-enables a Puppet agent that an interrupted run left disabled. run returns the ID
// of the current run, or "" if it has none yet.
func puppetAgent(hostname string, run func() string) resource.Step {
	want := plan.State{"agent": "left to Puppet"}
	return resource.Step{
		ID: plan.NewID(hostname, "puppet", "agent"), Want: want, Reads: puppet.Scope(),
		ReadState: func(_ context.Context, seen resource.Observation) (plan.State, error) {
			if left := puppet.LeftDisabled(seen.Hosts[hostname], run); left != "" {
				return plan.State{"agent": left}, nil
			}
			return want, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			h, err := w.Host(hostname)
			if err != nil {
				return err
			}
			return puppet.Reenable(ctx, h, hostname, run)
		},
	}
}
