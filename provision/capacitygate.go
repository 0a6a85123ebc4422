package provision

import (
	"context"
	"maps"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/capacity"
	"github.com/droverctl/drover/provision/internal/identity"
	"github.com/droverctl/drover/provision/internal/kube"
	"github.com/droverctl/drover/provision/internal/membership"
	"github.com/droverctl/drover/provision/plan"
)

// capacity judges the cluster as it will be after the plan, by what its hosts are and what
// runs there. It finds what must not be, what is worse than before, what is wrong with
// waivers, and what could not be looked at.
func (s *Session) capacity(ctx context.Context, p plan.Plan) (diag.Problems, error) {
	if !s.scope.Changes() || len(p.Pending()) == 0 {
		return nil, nil
	}
	seen, err := s.surveyTouched(ctx, p)
	if err != nil {
		return nil, err
	}
	return s.capacityOf(ctx, p, seen), nil
}

// capacityAhead is what of capacity would stop the plan, as far as that can be told
// without asking a host again.
func (s *Session) capacityAhead(ctx context.Context, p plan.Plan) (diag.Problems, error) {
	if !s.scope.Changes() || len(p.Pending()) == 0 {
		return nil, nil
	}
	return slices.DeleteFunc(s.capacityOf(ctx, p, nil), func(p diag.Problem) bool { return !p.Stops() }), nil
}

// ofMasters are what capacity says of the masters themselves: who removes some has the
// quorum's numbers, and is warned of what is left.
var ofMasters = []string{"master-count", "quorum-domain"}

// ofRoom are what tells whether pods find room.
var ofRoom = []string{"workload-pods", "workload-fits", "headroom-cpu", "headroom-memory", "headroom-pods"}

// gating is what a run makes of a cluster, as far as capacity is concerned. What is
// declared of workloads and BIG-IPs is nothing that it changes: that is judged as it is
// written, before and after.
type gating struct {
	after *inventory.Cluster
	// coming are the hosts that are no members yet, reshaped the members whose kubelet is
	// configured anew.
	coming, reshaped []string
}

func (s *Session) gating(p plan.Plan) gating {
	g := gating{after: s.remaining()}
	g.coming = s.coming(g.after)
	if s.scope.Partial(s.Cluster) { // whom the run does not take in is not there after it either
		stays := func(h inventory.Host) bool { return slices.Contains(g.coming, h.Name) && !s.scope.Targets[h.Name] }
		g.after = g.after.Without(stays)
	}
	for _, c := range p.Pending() {
		if c.ID.What() == "file:"+manifests.KubeletConfigPath && c.Action != plan.Delete && !slices.Contains(g.coming, c.ID.Host()) {
			g.reshaped = append(g.reshaped, c.ID.Host())
		}
	}
	return g
}

// addsOnly reports whether a run takes room from nobody: nodes come, and no more.
func (s *Session) addsOnly(g gating) bool {
	return len(s.scope.Leaving) == 0 && len(g.reshaped) == 0 && !slices.ContainsFunc(g.coming, s.isReplaced)
}

func (s *Session) capacityOf(ctx context.Context, p plan.Plan, surveyed map[string]Facts) diag.Problems {
	g := s.gating(p)
	if s.state.Phase != identity.Existing || len(g.coming) == 0 && len(g.reshaped) == 0 && len(s.scope.Leaving) == 0 {
		return s.gate(g, surveyed, nil)
	}
	load, err := s.state.API.Load, s.state.API.LoadErr
	if !s.scope.Workloads {
		load, err = s.access.Load(ctx)
	}
	if err != nil {
		return append(s.gate(g, surveyed, nil), diag.Problem{Severity: diag.Warning, Summary: unasked(err)})
	}
	return s.gate(g, surveyed, &load)
}

// gate judges by what runs; nil where that is not known.
func (s *Session) gate(g gating, surveyed map[string]Facts, load *kube.Load) diag.Problems {
	in := s.capacityInputs(g.after, surveyed)
	exists := s.state.Phase == identity.Existing
	var former map[string]capacity.HostFacts
	var warnings []string
	if load != nil {
		former, warnings = addRunning(&in, *load, g.coming)
	}
	was := in
	in.Hosts = reckoned(in.Hosts, g.reshaped, capacity.AsWritten)
	checks := slices.Concat(capacity.Tier0(g.after), capacity.Tier1(in))
	checks, out := capacity.Waive(checks, g.after, s.options.Now(), func(string) bool { return false })
	s.Cluster.Quote(out)
	for _, w := range warnings {
		out = append(out, diag.Problem{Severity: diag.Warning, Summary: w})
	}
	var before []CapacityCheck
	if exists {
		was.Cluster, was.Hosts = s.before(g, load), reckoned(was.Hosts, g.reshaped, capacity.AsIs)
		maps.Copy(was.Hosts, former)
		before = slices.Concat(capacity.Tier0(was.Cluster), capacity.Tier1(was))
		before = slices.DeleteFunc(before, func(c CapacityCheck) bool {
			// Another machine is judged by itself, and what kubelets keep back only the cluster knows.
			return slices.Contains(g.coming, c.Subject) || load == nil && c.ID == "node-allocatable" && slices.Contains(g.reshaped, c.Subject)
		})
	}
	worse := capacity.Worsened(before, checks)
	for _, c := range checks {
		isWorse := slices.ContainsFunc(worse, c.Is)
		if c.Status == CapacityPass || c.Status == CapacityWarn && !isWorse {
			continue
		}
		p := c.Problem()
		switch {
		case !p.Stops():
		case !isWorse || s.bears(c, g):
			p.Severity, p.Fix = diag.Warning, "this run goes on all the same; "+p.Fix
		case len(s.scope.Leaving) > 0:
			p.Override = "--without-room"
		}
		out = append(out, p)
	}
	return out
}

// reckoned are facts by which the room of some hosts is told in another way.
func reckoned(hosts map[string]capacity.HostFacts, names []string, by capacity.Reckoning) map[string]capacity.HostFacts {
	hosts = maps.Clone(hosts)
	for _, name := range names {
		if f, ok := hosts[name]; ok {
			f.Reckoned = by
			hosts[name] = f
		}
	}
	return hosts
}

// bears reports whether a run is begun although a check FAILs after it: who removes
// nodes may have said so; who only adds some makes no pod's room less; and of a host that
// is a member already a disk may fill at any time, which is no reason to leave all others
// alone. What the run itself has its kubelet keep back is one.
func (s *Session) bears(c CapacityCheck, g gating) bool {
	if c.ID == "node-allocatable" && slices.Contains(g.reshaped, c.Subject) {
		return false
	}
	if len(s.scope.Leaving) > 0 && (s.scope.WithoutRoom || slices.Contains(ofMasters, c.ID)) {
		return true
	}
	if s.state.Phase != identity.Existing {
		return false
	}
	_, ofHost := s.Cluster.Host(c.Subject)
	return s.addsOnly(g) && slices.Contains(ofRoom, c.ID) || ofHost && !slices.Contains(g.coming, c.Subject)
}

// capacityInputs are what is known of hosts without asking any.
func (s *Session) capacityInputs(c *inventory.Cluster, surveyed map[string]Facts) capacity.Inputs {
	in := capacity.Inputs{Cluster: c, Hosts: map[string]capacity.HostFacts{}}
	for _, h := range s.Cluster.Hosts() {
		if f, ok := surveyed[h.Name]; ok {
			in.Hosts[h.Name] = hostFacts(h, f)
			continue
		}
		if snap, ok := s.state.Probes[h.Name]; ok && snap.CPUs > 0 {
			in.Hosts[h.Name] = capacity.HostFacts{CPUs: snap.CPUs, Memory: snap.Memory}
		}
	}
	return in
}

// addRunning adds what runs in the cluster, and what that knows of the hosts that stay;
// it returns what it knows of machines whose place others take.
func addRunning(in *capacity.Inputs, load kube.Load, coming []string) (former map[string]capacity.HostFacts, warnings []string) {
	own := map[string]capacity.HostFacts{}
	for _, name := range coming { // of a name that another machine had, the cluster knows that one
		if f, ok := in.Hosts[name]; ok {
			own[name] = f
			delete(in.Hosts, name)
		}
	}
	warnings = running(in, load)
	former = map[string]capacity.HostFacts{}
	for _, name := range coming {
		if f, ok := in.Hosts[name]; ok {
			former[name] = f
			delete(in.Hosts, name)
		}
		if f, ok := own[name]; ok {
			in.Hosts[name] = f
		}
	}
	return former, warnings
}

// coming are the hosts that are no members yet: another machine in a member's place is
// none.
func (s *Session) coming(c *inventory.Cluster) []string {
	var names []string
	for _, h := range c.Hosts() {
		if s.isReplaced(h.Name) || !s.isMember(h) {
			names = append(names, h.Name)
		}
	}
	return names
}

func (s *Session) isMember(h inventory.Host) bool {
	for _, m := range s.state.Members {
		if m.Name == h.Name {
			return true
		}
	}
	_, noted := s.state.Probes[h.Name].Texts[membership.Path]
	return noted
}

// before is the inventory's part of the cluster as it is.
func (s *Session) before(g gating, load *kube.Load) *inventory.Cluster {
	c := s.Cluster.Without(func(h inventory.Host) bool {
		return slices.Contains(g.coming, h.Name) && !s.isReplaced(h.Name)
	})
	if load == nil {
		return c
	}
	pods := load.MaxPods()
	for _, hosts := range [][]inventory.Host{c.KubeMasters, c.KubeNodes} {
		for i := range hosts {
			if n := pods[hosts[i].Name]; n > 0 && slices.Contains(g.reshaped, hosts[i].Name) {
				hosts[i].Kubelet.MaxPods = n
			}
		}
	}
	return c
}
