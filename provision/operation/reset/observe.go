package reset

import (
	"context"
	"slices"

	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/steps/reset"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/operation"
)

// planner holds what a reset has read.
type planner struct {
	Operation
	made map[string]made // of the hosts to reset that answer
	// running are the workloads that the reset would stop, unless runningErr is set.
	running    []kube.Workload
	runningErr error
}

// made describes what drover has installed on a host.
type made struct {
	reset.Host               // the units and files to look for
	Traces     []reset.Trace // what was found: units, files, mounts and so on
	Kept       []string      // backup directories that the reset keeps
	Err        error         // set if the host could not be examined
}

// Observe finds what drover has installed on the hosts to reset, and the workloads that run there.
func (o Operation) Observe(ctx context.Context, r *observed.Reader, s *observed.State) (operation.Planner, error) {
	selected := o.Select(r.Inventory(), s)
	names := slices.DeleteFunc(slices.Clone(selected.Wiped), func(name string) bool { return s.Unreachable[name] != nil && s.Copy(name) == nil })
	made, err := o.lookForTraces(ctx, r, s, names)
	if err != nil {
		return nil, err
	}
	p := planner{Operation: o, made: made}
	originals := slices.DeleteFunc(names, func(name string) bool { return s.Copy(name) != nil }) // a copy's Node has the original's pods
	switch {
	case selected.WipesAll(s.Etcd.Recovery.Without(r.Inventory())):
		p.running, p.runningErr = workloads(ctx, r)
	case len(originals) > 0:
		p.running, p.runningErr = workloads(ctx, r, originals...)
	}
	return p, nil
}

// lookForTraces examines hosts for all that drover may have installed there.
func (o Operation) lookForTraces(ctx context.Context, r *observed.Reader, s *observed.State, names []string) (map[string]made, error) {
	c := r.Inventory()
	all, err := desired.Installed(desired.Inputs{Cluster: c, Bundle: s.Access.Bundle, Now: r.Now, Unreachable: func(string) bool { return false }})
	if err != nil {
		return nil, err
	}
	found, _ := observed.Each(r, names, func(h fleet.Reader) (made, error) { // a host's error is in its result
		like := h.Name()
		if s.Copy(like) != nil && len(c.KubeMasters) > 0 { // it may have a master's keys, whatever its block says
			like = c.KubeMasters[0].Name
		}
		m := made{Host: reset.Of(like, all, c)}
		m.Name, m.WithBackups = h.Name(), o.WithBackups
		m.Traces, m.Kept, m.Err = m.Look(ctx, h)
		return m, nil
	})
	return found, nil
}

// workloads lists the workloads on the named nodes or, without names, on all.
func workloads(ctx context.Context, r *observed.Reader, on ...string) ([]kube.Workload, error) {
	api, err := r.API(ctx)
	if err != nil {
		return nil, err
	}
	return api.Workloads(ctx, on...)
}
