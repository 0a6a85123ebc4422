package readiness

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
func (k *planChecker) capacity(ctx context.Context, p plan.Plan) (diag.Problems, error) {
	if !k.Scope.Changes() || len(p.Pending()) == 0 {
		return nil, nil
	}
	seen, err := k.surveyTouched(ctx, p)
	if err != nil {
		return nil, err
	}
	return k.capacityOf(ctx, p, seen), nil
}

// previewCapacity is what of capacity would stop the plan, as far as that can be told
// without asking a host again.
func (k *planChecker) previewCapacity(ctx context.Context, p plan.Plan) (diag.Problems, error) {
	if !k.Scope.Changes() || len(p.Pending()) == 0 {
		return nil, nil
	}
	return slices.DeleteFunc(k.capacityOf(ctx, p, nil), func(p diag.Problem) bool { return !p.Stops() }), nil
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

func (k *planChecker) gating(p plan.Plan) gating {
	g := gating{after: k.Scope.Remaining(k.Cluster)}
	g.coming = k.coming(g.after)
	if k.Scope.Partial(k.Cluster) { // whom the run does not take in is not there after it either
		stays := func(h inventory.Host) bool { return slices.Contains(g.coming, h.Name) && !k.Scope.Targets[h.Name] }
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
func (k *planChecker) addsOnly(g gating) bool {
	return len(k.Scope.Leaving) == 0 && len(g.reshaped) == 0 && !slices.ContainsFunc(g.coming, k.Scope.Replaces)
}

func (k *planChecker) capacityOf(ctx context.Context, p plan.Plan, surveyed map[string]Facts) diag.Problems {
	g := k.gating(p)
	if k.State.Phase != identity.Existing || len(g.coming) == 0 && len(g.reshaped) == 0 && len(k.Scope.Leaving) == 0 {
		return k.gate(g, surveyed, nil)
	}
	load, err := k.State.API.Load, k.State.API.LoadErr
	if !k.Scope.Workloads {
		load, err = k.State.Access.Load(ctx)
	}
	if err != nil {
		return append(k.gate(g, surveyed, nil), diag.Problem{Severity: diag.Warning, Summary: loadUnknown(err)})
	}
	return k.gate(g, surveyed, &load)
}

// gate judges by what runs; nil where that is not known.
func (k *planChecker) gate(g gating, surveyed map[string]Facts, load *kube.Load) diag.Problems {
	in := k.capacityInputs(g.after, surveyed)
	exists := k.State.Phase == identity.Existing
	var former map[string]capacity.HostFacts
	var warnings []string
	if load != nil {
		former, warnings = addRunning(&in, *load, g.coming)
	}
	was := in
	in.Hosts = withReservations(in.Hosts, g.reshaped, capacity.AsWritten)
	checks := slices.Concat(capacity.Tier0(g.after), capacity.Tier1(in))
	checks, out := capacity.Waive(checks, g.after, k.hosts.Now(), func(string) bool { return false })
	k.Cluster.Quote(out)
	for _, w := range warnings {
		out = append(out, diag.Problem{Severity: diag.Warning, Summary: w})
	}
	var before []CapacityCheck
	if exists {
		was.Cluster, was.Hosts = k.before(g, load), withReservations(was.Hosts, g.reshaped, capacity.AsIs)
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
		case !isWorse || k.tolerates(c, g):
			p.Severity, p.Fix = diag.Warning, "this run goes on all the same; "+p.Fix
		case len(k.Scope.Leaving) > 0:
			p.Override = "--without-room"
		}
		out = append(out, p)
	}
	return out
}

// withReservations are facts by which the room of some hosts is told in another way.
func withReservations(hosts map[string]capacity.HostFacts, names []string, by capacity.Reckoning) map[string]capacity.HostFacts {
	hosts = maps.Clone(hosts)
	for _, name := range names {
		if f, ok := hosts[name]; ok {
			f.Reckoned = by
			hosts[name] = f
		}
	}
	return hosts
}

// tolerates reports whether a run is begun although a check FAILs after it: who removes
// nodes may have said so; who only adds some makes no pod's room less; and of a host that
// is a member already a disk may fill at any time, which is no reason to leave all others
// alone. What the run itself has its kubelet keep back is one.
func (k *planChecker) tolerates(c CapacityCheck, g gating) bool {
	if c.ID == "node-allocatable" && slices.Contains(g.reshaped, c.Subject) {
		return false
	}
	if len(k.Scope.Leaving) > 0 && (k.Scope.WithoutRoom || slices.Contains(ofMasters, c.ID)) {
		return true
	}
	if k.State.Phase != identity.Existing {
		return false
	}
	_, ofHost := k.Cluster.Host(c.Subject)
	return k.addsOnly(g) && slices.Contains(ofRoom, c.ID) || ofHost && !slices.Contains(g.coming, c.Subject)
}

// capacityInputs are what is known of hosts without asking any.
func (k *planChecker) capacityInputs(c *inventory.Cluster, surveyed map[string]Facts) capacity.Inputs {
	in := capacity.Inputs{Cluster: c, Hosts: map[string]capacity.HostFacts{}}
	for _, h := range k.Cluster.Hosts() {
		if f, ok := surveyed[h.Name]; ok {
			in.Hosts[h.Name] = hostFacts(h, f)
			continue
		}
		if snap, ok := k.State.Probes[h.Name]; ok && snap.CPUs > 0 {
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
func (k *planChecker) coming(c *inventory.Cluster) []string {
	var names []string
	for _, h := range c.Hosts() {
		if k.Scope.Replaces(h.Name) || !k.isMember(h) {
			names = append(names, h.Name)
		}
	}
	return names
}

func (k *planChecker) isMember(h inventory.Host) bool {
	for _, m := range k.State.Members {
		if m.Name == h.Name {
			return true
		}
	}
	_, noted := k.State.Probes[h.Name].Texts[membership.Path]
	return noted
}

// before is the inventory's part of the cluster as it is.
func (k *planChecker) before(g gating, load *kube.Load) *inventory.Cluster {
	c := k.Cluster.Without(func(h inventory.Host) bool {
		return slices.Contains(g.coming, h.Name) && !k.Scope.Replaces(h.Name)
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
