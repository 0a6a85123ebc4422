package provision

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// compare returns the changes that lead from the observed to the wanted state, and warnings about resources that
// could not be observed.
func compare(ctx context.Context, source observed.Source, found assess.Result, wanted resource.Set) (_ plan.Plan, unseen []string, _ error) {
	have, unseen, err := states(ctx, source, found, wanted)
	if err != nil {
		return plan.Plan{}, nil, err
	}
	p, err := plan.Diff(found.Cluster.Name, wanted.Items, have)
	p.Standing, p.UID = string(found.State.Phase), found.State.UID // Standing: new, beginning or existing cluster
	p.ByHand = manualBigIPs(found, p, nil)                         // commands that the operator must enter on BIG-IPs
	return p, unseen, err
}

// observers is how many resources are observed at once. Only API objects need requests.
const observers = 64

// states returns the current state of each resource. An API object that cannot be read, for example because of a dead
// webhook, is only a warning. Any other error is fatal.
func states(ctx context.Context, source observed.Source, found assess.Result, wanted resource.Set) (map[plan.ID]plan.State, []string, error) {
	// Probe hosts again where the first probe did not read everything that the wanted resources need.
	probes, err := source.Extend(ctx, found.State.Probes, wanted)
	if err != nil {
		return nil, nil, err
	}
	seen := resource.Observation{Hosts: probes, Cluster: found.State.API.Snapshot}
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
				i := len(items) - int(next.Add(1)) // backwards: API objects are last and take longest
				if i < 0 || ctx.Err() != nil {
					return context.Cause(ctx)
				}
				if state, ok := wanted.Known[items[i].ID]; ok {
					states[i] = state
					continue
				}
				states[i], errs[i] = wanted.Resources[i].Observe(ctx, seen)
				if ctx.Err() != nil { // the cancellation may have caused the error
					return context.Cause(ctx)
				}
				if _, object := wanted.Resources[i].(resource.Object); errs[i] != nil && !object {
					return fmt.Errorf("observing %s: %w", items[i].ID, errs[i])
				}
				// Unknown is the state of a resource before the cluster exists. In an existing cluster the resource
				// may be there, so it is marked as Unseen: not observable now.
				if errs[i] != nil || states[i].IsUnknown() && found.State.Phase == identity.Existing {
					states[i] = plan.Unseen()
				}
				if states[i].Equal(items[i].Want) {
					states[i] = items[i].Want // share the equal value to save memory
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

// unobserved returns one warning for each distinct error. errs[i] is the error from observing items[i], or nil.
func unobserved(items []plan.Item, errs []error) (warnings []string) {
	of := map[string][]string{}
	for i, err := range errs {
		if err != nil {
			of[err.Error()] = append(of[err.Error()], string(items[i].ID))
		}
	}
	for _, why := range slices.Sorted(maps.Keys(of)) {
		warnings = append(warnings, fmt.Sprintf("%s could not be observed: %s", listing.Short(of[why], 1), why))
	}
	return warnings
}
