package provision

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/droverctl/drover/provision/internal/assess"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// compare compares what is wanted with what is there. It changes nothing.
func compare(ctx context.Context, found assess.Result, wanted resource.Set) (_ plan.Plan, unseen []string, _ error) {
	have, unseen, err := states(ctx, found, wanted)
	if err != nil {
		return plan.Plan{}, nil, err
	}
	p, err := plan.Diff(found.Cluster.Name, wanted.Items, have)
	p.Standing, p.UID = string(found.State.Phase), found.State.UID
	p.ByHand = manualBigIPs(found, p, nil)
	return p, unseen, err
}

// observers is how many things are observed at once; those on hosts cost nothing,
// those in the API a request or two.
const observers = 64

// states tells how each thing is now. An object that cannot be looked at keeps nobody from
// knowing the others: as where a webhook that is dead answers for some. Of all else an error
// means that nothing may be touched.
func states(ctx context.Context, found assess.Result, wanted resource.Set) (map[plan.ID]plan.State, []string, error) {
	seen := resource.Observation{Hosts: found.State.Probes, Cluster: found.State.API.Snapshot}
	if seen.Cluster == nil && found.State.Access != nil {
		seen.Cluster = found.State.Access.Snapshot()
	}
	items := wanted.Items
	states, errs := make([]plan.State, len(items)), make([]error, len(items))
	g, ctx := errgroup.WithContext(ctx)
	var next atomic.Int64
	for range observers {
		g.Go(func() error {
			for {
				i := len(items) - int(next.Add(1)) // the API's are the last ones: they take the longest
				if i < 0 || ctx.Err() != nil {
					return context.Cause(ctx)
				}
				if state, ok := wanted.Known[items[i].ID]; ok {
					states[i] = state
					continue
				}
				states[i], errs[i] = wanted.Resources[i].Observe(ctx, seen)
				if ctx.Err() != nil { // it may be why
					return context.Cause(ctx)
				}
				if _, object := wanted.Resources[i].(resource.Object); errs[i] != nil && !object {
					return fmt.Errorf("looking at %s: %w", items[i].ID, errs[i])
				}
				if errs[i] != nil || states[i].IsUnknown() && found.State.Phase == identity.Existing {
					states[i] = plan.Unseen()
				}
			}
		})
	}
	if err := g.Wait(); err != nil {
		return nil, nil, err
	}
	have := make(map[plan.ID]plan.State, len(items))
	for i, item := range items {
		have[item.ID] = states[i]
	}
	return have, unobserved(items, errs), nil
}

// unobserved warns of what could not be looked at, once for each reason.
func unobserved(items []plan.Item, errs []error) (warnings []string) {
	of := map[string][]string{}
	for i, err := range errs {
		if err != nil {
			of[err.Error()] = append(of[err.Error()], string(items[i].ID))
		}
	}
	for _, why := range slices.Sorted(maps.Keys(of)) {
		warnings = append(warnings, fmt.Sprintf("%s could not be looked at: %s", listing.Short(of[why], 1), why))
	}
	return warnings
}
