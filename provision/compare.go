package provision

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// compare compares what is wanted with what is there. It changes nothing.
func (s *Session) compare(ctx context.Context) (plan.Plan, error) {
	have, err := s.states(ctx)
	if err != nil {
		return plan.Plan{}, err
	}
	p, err := plan.Diff(s.Cluster.Name, s.wanted.Items, have)
	p.Standing, p.UID = s.Standing(), s.state.UID
	p.ByHand = s.byHand(p, nil)
	return p, err
}

// observers is how many things are observed at once; those on hosts cost nothing,
// those in the API a request or two.
const observers = 64

// states tells how each thing is now. An object that cannot be looked at keeps nobody from
// knowing the others: as where a webhook that is dead answers for some. Of all else an error
// means that nothing may be touched.
func (s *Session) states(ctx context.Context) (map[plan.ID]plan.State, error) {
	seen := resource.Observation{Hosts: s.state.Probes, Cluster: s.state.API.Snapshot}
	if seen.Cluster == nil && s.access != nil {
		seen.Cluster = s.access.Snapshot()
	}
	items := s.wanted.Items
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
				if state, ok := s.wanted.Known[items[i].ID]; ok {
					states[i] = state
					continue
				}
				states[i], errs[i] = s.wanted.Resources[i].Observe(ctx, seen)
				if ctx.Err() != nil { // it may be why
					return context.Cause(ctx)
				}
				if _, object := s.wanted.Resources[i].(resource.Object); errs[i] != nil && !object {
					return fmt.Errorf("looking at %s: %w", items[i].ID, errs[i])
				}
				if errs[i] != nil || states[i].IsUnknown() && s.state.Phase == identity.Existing {
					states[i] = plan.Unseen()
				}
			}
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	s.unlooked(items, errs)
	have := make(map[plan.ID]plan.State, len(items))
	for i, item := range items {
		have[item.ID] = states[i]
	}
	return have, nil
}

// unlooked warns of what could not be looked at, once for each reason.
func (s *Session) unlooked(items []plan.Item, errs []error) {
	of := map[string][]string{}
	for i, err := range errs {
		if err != nil {
			of[err.Error()] = append(of[err.Error()], string(items[i].ID))
		}
	}
	for _, why := range slices.Sorted(maps.Keys(of)) {
		s.unable(fmt.Sprintf("%s could not be looked at: %s", listing.Short(of[why], 1), why))
	}
}
