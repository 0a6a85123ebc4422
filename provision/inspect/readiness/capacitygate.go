package readiness

import (
	"context"
	"maps"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/checks/capacity"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/plan"
)

// This file decides whether the cluster has the capacity for a plan. It runs the capacity checks of tier 0 (from
// the inventory) and tier 1 (from host facts and pod requests) on the cluster before and after the plan. A waiver
// is an inventory entry that accepts a failed check.

// capacity runs the capacity checks on the cluster as it will be after the plan. It returns failed checks,
// warnings that the plan makes worse, problems with the inventory's waivers, and warnings about missing data.
func (k *planChecker) capacity(ctx context.Context, p plan.Plan) (diag.Problems, error) {
	if !k.Selection.Changes() || len(p.Pending()) == 0 {
		return nil, nil
	}
	seen, err := k.surveyTouched(ctx, p)
	if err != nil {
		return nil, err
	}
	return k.capacityOf(ctx, p, seen), nil
}

// previewCapacity returns the capacity problems that would stop the plan. It uses only what was read during
// planning, and skips the survey that gathers further facts from hosts.
func (k *planChecker) previewCapacity(ctx context.Context, p plan.Plan) (diag.Problems, error) {
	if !k.Selection.Changes() || len(p.Pending()) == 0 {
		return nil, nil
	}
	return slices.DeleteFunc(k.capacityOf(ctx, p, nil), func(p diag.Problem) bool { return !p.Stops() }), nil
}

// masterChecks are the checks whose failure is only a warning in a removal, which checks etcd's quorum itself.
var masterChecks = []string{"master-count", "quorum-domain"}

// roomChecks are the checks of whether pods fit.
var roomChecks = []string{"workload-pods", "workload-fits", "headroom-cpu", "headroom-memory", "headroom-pods"}

// transition is how a run changes the cluster's capacity. Declared workloads and BIG-IPs count the same before and after.
type transition struct {
	after *inventory.Cluster // the inventory with only the hosts that the cluster has after the run
	// joining are the hosts that are not members yet. reconfigured are the members whose kubelet configuration changes.
	joining, reconfigured []string
}

func (k *planChecker) transition(p plan.Plan) transition {
	g := transition{after: k.Selection.Remaining(k.Cluster)}
	g.joining = k.joining(g.after)
	if k.Selection.Partial(k.Cluster) { // new hosts outside the scope do not join
		stays := func(h inventory.Host) bool { return slices.Contains(g.joining, h.Name) && !k.Selection.Targets[h.Name] }
		g.after = g.after.Without(stays)
	}
	for _, c := range p.Pending() {
		if c.ID.What() == "file:"+manifests.KubeletConfigPath && c.Action != plan.Delete && !slices.Contains(g.joining, c.ID.Host()) {
			g.reconfigured = append(g.reconfigured, c.ID.Host())
		}
	}
	return g
}

// addsOnly reports whether the run can only add capacity.
func (k *planChecker) addsOnly(g transition) bool {
	return len(k.Selection.Leaving) == 0 && len(g.reconfigured) == 0 && !slices.ContainsFunc(g.joining, k.Selection.Replaces)
}

// capacityOf returns the capacity problems of a plan. The running pods are taken into account only if hosts join or
// leave an existing cluster, or if a kubelet's configuration changes.
func (k *planChecker) capacityOf(ctx context.Context, p plan.Plan, surveyed map[string]Facts) diag.Problems {
	g := k.transition(p)
	if k.State.Phase != identity.Existing || len(g.joining) == 0 && len(g.reconfigured) == 0 && len(k.Selection.Leaving) == 0 {
		return k.gate(g, surveyed, nil)
	}
	pods := k.pods(ctx)
	if pods.Err != nil {
		return append(k.gate(g, surveyed, nil), diag.Problem{Severity: diag.Warning, Summary: loadUnknown(pods.Err)})
	}
	return k.gate(g, surveyed, &pods.Load)
}

// gate decides whether capacity permits the run, by comparing the check results before and after it. A failure
// stops the run only if the run makes it worse. load is nil if the running pods are unknown.
func (k *planChecker) gate(g transition, surveyed map[string]Facts, load *kube.Load) diag.Problems {
	in := k.capacityInputs(g.after, surveyed)
	exists := k.State.Phase == identity.Existing
	var former map[string]capacity.HostFacts
	var warnings []string
	if load != nil {
		former, warnings = addRunning(&in, *load, g.joining)
	}
	// "in" describes the cluster after the run, and "was" before it. Reconfigured kubelets count with the
	// inventory's reservations afterwards (AsWritten), and with what their Nodes report before (AsIs).
	was := in
	in.Hosts = withReservations(in.Hosts, g.reconfigured, capacity.AsWritten)
	checks := slices.Concat(capacity.Tier0(g.after), capacity.Tier1(in))
	// Not all checks run here, so no waiver is reported as unused.
	checks, out := capacity.Waive(checks, g.after, k.hosts.Now(), func(string) bool { return false })
	k.Cluster.Quote(out)
	for _, w := range warnings {
		out = append(out, diag.Problem{Severity: diag.Warning, Summary: w})
	}
	var before []CapacityCheck
	if exists {
		was.Cluster, was.Hosts = k.before(g, load), withReservations(was.Hosts, g.reconfigured, capacity.AsIs)
		maps.Copy(was.Hosts, former)
		before = slices.Concat(capacity.Tier0(was.Cluster), capacity.Tier1(was))
		before = slices.DeleteFunc(before, func(c CapacityCheck) bool {
			// A new machine has no earlier result, and current kubelet reservations are known only from the API.
			return slices.Contains(g.joining, c.Subject) || load == nil && c.ID == "node-allocatable" && slices.Contains(g.reconfigured, c.Subject)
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
			p.Severity, p.Fix = diag.Warning, "this does not stop the run; "+p.Fix
		case len(k.Selection.Leaving) > 0:
			p.Override = "--without-room"
		}
		out = append(out, p)
	}
	return out
}

// withReservations returns a copy of hosts in which the named hosts use the given method to compute their
// kubelet's resource reservations.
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

// tolerates reports whether the run may proceed although a check fails afterwards: the operator has allowed it for a
// removal; the run only adds nodes; or the check concerns an existing member, whose full disk must not block all
// other hosts. A kubelet reservation that the run itself sets is never tolerated.
func (k *planChecker) tolerates(c CapacityCheck, g transition) bool {
	if c.ID == "node-allocatable" && slices.Contains(g.reconfigured, c.Subject) {
		return false
	}
	if len(k.Selection.Leaving) > 0 && (k.withoutRoom || slices.Contains(masterChecks, c.ID)) {
		return true
	}
	if k.State.Phase != identity.Existing {
		return false
	}
	_, ofHost := k.Cluster.Host(c.Subject)
	return k.addsOnly(g) && slices.Contains(roomChecks, c.ID) || ofHost && !slices.Contains(g.joining, c.Subject)
}

// capacityInputs returns the input of the capacity checks. It uses a host's full survey if there is one, and
// otherwise the CPU count and memory that were probed during planning.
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

// addRunning adds the running pods and the Nodes' resources to in. Joining hosts keep their own facts, because a
// Node with such a name describes the machine being replaced. The facts from those Nodes are returned in former.
func addRunning(in *capacity.Inputs, load kube.Load, joining []string) (former map[string]capacity.HostFacts, warnings []string) {
	own := map[string]capacity.HostFacts{}
	for _, name := range joining { // a Node of this name describes the previous machine
		if f, ok := in.Hosts[name]; ok {
			own[name] = f
			delete(in.Hosts, name)
		}
	}
	warnings = addLoad(in, load)
	former = map[string]capacity.HostFacts{}
	for _, name := range joining {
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

// joining returns the hosts that are not members yet, including replacement machines.
func (k *planChecker) joining(c *inventory.Cluster) []string {
	var names []string
	for _, h := range c.Hosts() {
		if k.Selection.Replaces(h.Name) || !k.isMember(h) {
			names = append(names, h.Name)
		}
	}
	return names
}

// isMember reports whether a host has joined: it has a Node or an etcd member, or drover's membership file.
func (k *planChecker) isMember(h inventory.Host) bool {
	for _, m := range k.State.Members {
		if m.Name == h.Name {
			return true
		}
	}
	return identity.HasNote(k.State.Probes[h.Name])
}

// before returns the inventory reduced to the cluster as it is before the run.
func (k *planChecker) before(g transition, load *kube.Load) *inventory.Cluster {
	c := k.Cluster.Without(func(h inventory.Host) bool {
		return slices.Contains(g.joining, h.Name) && !k.Selection.Replaces(h.Name)
	})
	if load == nil {
		return c
	}
	pods := load.MaxPods()
	for _, hosts := range [][]inventory.Host{c.KubeMasters, c.KubeNodes} {
		for i := range hosts {
			if n := pods[hosts[i].Name]; n > 0 && slices.Contains(g.reconfigured, hosts[i].Name) {
				hosts[i].Kubelet.MaxPods = n
			}
		}
	}
	return c
}
