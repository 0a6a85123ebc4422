package desired

import (
	"context"
	"fmt"

	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/steps/etcdmembers"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/plan"
)

// removeStaleLearner returns the step that removes an etcd learner that an interrupted run added but never
// started. Such a learner blocks other masters from joining. The step fails if the learner has started since the
// plan was made.
func removeStaleLearner(m etcd.Member, needs ...plan.ID) resource.Step {
	at := "nowhere" // the learner has no name, so its address goes into the step's ID
	if a := m.Address(); a.IsValid() {
		at = a.String()
	}
	step := etcdmembers.Removal{ID: etcdmembers.RemovalID(at, m.ID), Member: m, What: "a learner that never started"}.Gone(needs...)
	perform := step.Perform
	step.Perform = func(ctx context.Context, w resource.Env, c plan.Change) error {
		now, err := etcdmembers.Member(ctx, resource.Observation{Cluster: w.Cluster}, func(o etcd.Member) bool { return o.ID == m.ID })
		if now == nil || err != nil {
			return err
		}
		if now.Name != "" || !now.Learner { // a member gets its name when it first starts
			return fmt.Errorf("etcd's member %s has started in the meantime, so it was not removed", *now)
		}
		return perform(ctx, w, c)
	}
	return step
}
