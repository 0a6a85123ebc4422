package provision

import (
	"context"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/cluster"
	"github.com/droverctl/drover/provision/internal/desired"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/internal/trust"
	"github.com/droverctl/drover/provision/internal/versions"
)

// assumed is what is wanted of the hosts as far as that is known before they are probed: it says where to look.
func (s *Session) assumed(ctx context.Context, bundle *trust.Bundle) (resource.Set, error) {
	r, err := s.renderer(ctx, bundle, nil)
	if err != nil {
		return resource.Set{}, err
	}
	if len(s.scope.Targets) > 0 {
		return r.All()
	}
	lists, probed := r.Inputs, s.scope.Names() // machines leave: the others list them
	lists.Away = func(name string) bool { return !probed[name] }
	rs, err := desired.Balancers(lists)
	return resource.Set{}.With(rs...).With(desired.Peerings(r.Inputs)...), err
}

// assumedOfHosts is what the inventory asks of hosts, without releases.
func (s *Session) assumedOfHosts(bundle *trust.Bundle) resource.Set {
	rs, _ := desired.Hosts(s.inputs(bundle, nil)) // what cannot be rendered is told when all is
	return resource.Set{}.With(rs...)
}

// renderer renders what the inventory asks of the targets, and of the cluster. away is nil before the hosts
// were probed.
func (s *Session) renderer(ctx context.Context, bundle *trust.Bundle, away map[string]error) (r desired.Renderer, err error) {
	r.Inputs = s.inputs(bundle, away)
	if s.scope.Partial(s.Cluster) {
		r.Only = func(name string) bool { return s.scope.Targets[name] }
		r.Away = func(name string) bool {
			_, known := s.Cluster.Host(name) // else it is a BIG-IP, or the cluster
			return away[name] != nil || known && !s.scope.Targets[name]
		}
	}
	if len(s.scope.Targets) == 0 {
		r.Lock = s.locked()
		return r, nil
	}
	r.Lock, r.CalicoManifest, err = s.artifacts(ctx)
	if away != nil && s.isAsAssumed() && r.Lock.Check(artifact.All(s.Cluster)) == nil { // else hosts tell the digests
		r.Before = &s.wanted
	}
	return r, err
}

// isAsAssumed reports whether nothing was observed that changes what was wanted before. Of an upgrade that is never
// so: its units can go back, also where an interrupted one has switched every program already.
func (s *Session) isAsAssumed() bool {
	return !s.scope.Upgrades && len(s.Away)+len(s.joining)+len(s.scope.Leaving)+len(s.scope.Replaced) == 0 && s.kept.Nobody() &&
		!s.scope.Partial(s.Cluster) && !s.Cluster.Capacity.Reserves() && !versions.Mixed(s.Cluster, s.state.Probes)
}

// inputs are what everything wanted is computed from.
func (s *Session) inputs(bundle *trust.Bundle, away map[string]error) desired.Inputs {
	in := desired.Inputs{
		Cluster: s.remaining(), Bundle: bundle, Kept: s.kept, Joining: s.joining, StaleLearners: s.strays, Now: s.options.Now,
		NewCluster: func() bool { return s.state.Phase != identity.Existing },
		Away:       func(name string) bool { return away[name] != nil }, Rendered: &s.rendered, Verify: s.options.Verify, Run: s.runID,
	}
	if away != nil { // hosts were looked at
		in.Machine = func(name string) (int, int64) { return s.state.Probes[name].CPUs, s.state.Probes[name].Memory }
		in.Installed, in.Upgrade = s.installed, s.scope.Upgrades
		in.Interrupted = func(name string) bool { return versions.Interrupted(s.Cluster, s.state.Probes[name]) }
	}
	return in
}

// installed returns the version of a program that a member of the cluster has, and the digest of its release.
func (s *Session) installed(name, program string) (version, digest string) {
	if host := s.state.Probes[name]; versions.IsMember(s.Cluster, host) {
		return versions.Installed(host, program)
	}
	return "", ""
}

// remaining is the inventory without the machines that leave.
func (s *Session) remaining() *inventory.Cluster {
	if len(s.scope.Leaving) == 0 {
		return s.Cluster
	}
	return s.Cluster.Without(func(h inventory.Host) bool { return s.leaves(h.Name) })
}

// leaves reports whether a machine is to leave the cluster.
func (s *Session) leaves(name string) bool { return slices.Contains(s.scope.Leaving, name) }

// staying are the members that are not to go.
func (s *Session) staying(members []cluster.Member) []cluster.Member {
	return slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return s.leaves(m.Name) })
}

// isReplaced reports whether another machine is to take a host's place.
func (s *Session) isReplaced(name string) bool { return slices.Contains(s.scope.Replaced, name) }
