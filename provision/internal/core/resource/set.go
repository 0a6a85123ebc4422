package resource

import (
	"slices"

	"github.com/droverctl/drover/provision/plan"
)

// Set is a list of resources that caches the result of each one's Item method, which is expensive to compute.
// The zero value is empty.
type Set struct {
	Resources []Resource
	Items     []plan.Item // Items[i] is Resources[i].Item(): the resource's entry in a plan
	// Known holds the states that an operation has already observed, so that they are not read again.
	Known map[plan.ID]plan.State
}

// With returns a copy of the set with rs appended.
func (s Set) With(rs ...Resource) Set {
	if len(rs) == 0 {
		return s
	}
	s.Resources, s.Items = slices.Concat(s.Resources, rs), slices.Grow(slices.Clone(s.Items), len(rs))
	for _, r := range rs {
		s.Items = append(s.Items, r.Item())
	}
	return s
}

// ByID returns the resources by the IDs of their items.
func (s Set) ByID() map[plan.ID]Resource {
	out := make(map[plan.ID]Resource, len(s.Resources))
	for i, r := range s.Resources {
		out[s.Items[i].ID] = r
	}
	return out
}
