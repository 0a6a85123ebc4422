package readiness

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/checks/preflight"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/identity"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/operation"
	"github.com/droverctl/drover/provision/plan"
)

// This file checks a plan before it is applied. The checks use two sources: the probes, which read each host's
// state during planning, and a survey, which gathers more facts from only the hosts that the plan changes.

// PlanCheck checks a plan before anything is changed.
type PlanCheck struct {
	// Name, such as "preflight", names both the drover command that runs the check on the whole cluster and
	// the inventory block in which its problems can be waived. It is empty if there is neither.
	Name string
	// Heading is the line above its problems, if any.
	Heading string
	// Err is the cause of a run that the check stops, unless a problem has a cause of its own. It may be nil.
	Err error
	// Run finds all problems. Preview finds those that need no further survey of the hosts.
	Run, Preview func(context.Context, plan.Plan) (diag.Problems, error)
}

// CapacityHeading is the line above capacity problems in the output of other commands than `drover capacity`.
const CapacityHeading = "capacity (`drover capacity` shows all checks)"

// ErrCapacity means that a capacity check stopped a run.
var ErrCapacity = errors.New("not enough capacity")

// PlanChecks returns the checks that a proposal lists. found is the observed state from which it was made, and r the
// reader of that state. cache is the directory for downloads, or "".
func PlanChecks(source observed.Source, r *observed.Reader, found assess.Result, p *operation.Proposal, cache string) (checks []PlanCheck) {
	listed := p.Checks
	if listed == nil {
		listed = []operation.Check{operation.Capacity{}, operation.Preflight{}}
	}
	checker := func(c *inventory.Cluster) *planChecker {
		k := &planChecker{Result: found, hosts: surveyor{source}, wanted: p.Wanted, pods: r.Pods, cache: cache}
		k.Cluster, k.hosts.Cluster = c, c
		return k
	}
	shared := checker(found.Cluster) // so that hosts are surveyed once
	for _, check := range listed {
		switch k := shared; check := check.(type) {
		case operation.Capacity:
			k.withoutRoom = check.WithoutRoom
			checks = append(checks, PlanCheck{Name: "capacity", Heading: CapacityHeading, Err: ErrCapacity, Run: k.capacity, Preview: k.previewCapacity})
		case operation.Preflight:
			if check.Of != nil {
				k = checker(check.Of)
			}
			k.mends = check.Mends
			checks = append(checks, PlanCheck{Name: "preflight", Run: k.preflight, Preview: k.puppetManaged})
		}
	}
	return checks
}

// planChecker checks one plan.
type planChecker struct {
	assess.Result
	hosts       surveyor
	wanted      resource.Set
	pods        func(context.Context) observed.Pods
	cache       string
	withoutRoom bool     // see operation.Capacity
	mends       []string // see operation.Preflight

	surveyed map[string]Facts // the hosts that the plan changes; nil until a check needs them
	puppet   *puppetCheck     // what the survey found out about their Puppet agents
}

// preflight checks the hosts that a plan changes, and the cluster as a whole.
func (k *planChecker) preflight(ctx context.Context, p plan.Plan) (diag.Problems, error) {
	seen, err := k.surveyTouched(ctx, p)
	if err != nil {
		return nil, err
	}
	if len(seen) > 0 && k.State.CAHolder != "" { // Apply will read the CA keys from this master
		if _, err := k.hosts.Fleet.SecretsReader(ctx, k.State.CAHolder); err != nil {
			return nil, err
		}
	}
	changes := func(id plan.ID) bool {
		return slices.ContainsFunc(p.Changes, func(c plan.Change) bool { return c.ID == id && c.Action != plan.NoOp })
	}
	in := preflight.Inputs{
		Cluster: k.Cluster, Facts: seen, Others: k.others(seen), Authorities: k.authorities(), Now: k.hosts.Now(),
		Starts:     func(host, unit string) bool { return changes(resource.UnitID(host, unit)) },
		MovesRules: func(host string) bool { return changes(resource.LegacyRulesID(host)) },
	}
	for _, f5 := range k.Cluster.BigIPs {
		_, peers := k.State.API.Peers[f5.Name]
		// A BIG-IP that has the cluster's peer-group is not new, even if its BGPPeer was deleted.
		known := k.State.Phase == identity.Existing &&
			strings.Contains(k.State.Probes[f5.Name].Texts[probe.RunningConfig], "neighbor "+bgp.New(k.Cluster, f5).Group()+" peer-group\n")
		if !peers && !known && k.State.API.PeersErr == nil && len(k.Selection.Targets) > 0 {
			in.NewBigIPs = append(in.NewBigIPs, f5.Name)
		}
	}
	var servers sync.WaitGroup
	servers.Go(func() { in.Downloads = k.hosts.askDownloads(ctx, k.downloads(p), seen, k.cache) })
	servers.Go(func() { in.Issuers = k.issuers(ctx, p) })
	in.Reach, err = k.hosts.reachable(ctx, seen, k.Unreachable, k.Kept.Passwords)
	if servers.Wait(); err != nil {
		return nil, err
	}
	programs := map[string]string{} // the path of the Puppet agent, by host
	for name, f := range seen {
		programs[name] = f.Puppet
	}
	in.Puppet = k.puppet.run(ctx, programs)
	problems := unwaived(preflight.Check(in))
	// The end of a CA must not stop any run while it is being replaced.
	replacing := k.State.Access != nil && k.State.Access.Bundle.Rotations().Of(trust.CA).UnderWay()
	for i, p := range problems {
		if slices.Contains(k.mends, p.Code) || replacing && p.Code == pki.CodeCAEnds {
			problems[i].Severity = diag.Warning
		}
	}
	return problems, nil
}

// unwaived drops the problems that the inventory accepts with a waiver. Only `drover preflight` shows those.
func unwaived(ps diag.Problems) diag.Problems {
	return slices.DeleteFunc(ps, func(p diag.Problem) bool { return p.Waived != "" })
}

// surveyTouched gathers facts from the hosts that the plan changes, once for all checks. The same command
// queries their Puppet agents.
func (k *planChecker) surveyTouched(ctx context.Context, p plan.Plan) (map[string]Facts, error) {
	if k.surveyed != nil {
		return k.surveyed, nil
	}
	k.puppet = k.puppetCheck(p)
	seen, failed := k.hosts.survey(ctx, slices.Sorted(maps.Keys(k.touched(p))), k.puppet)
	if len(failed) > 0 { // unexpected: these hosts were reachable during planning
		return nil, errors.Join(slices.Collect(maps.Values(failed))...)
	}
	k.surveyed = seen
	return seen, nil
}

// others returns the hostname and machine ID of each host that is not surveyed, so that duplicates are still found.
// They come from the host's probe; without one, only the machine ID is known, from the cluster.
func (k *planChecker) others(checked map[string]Facts) map[string]preflight.Identity {
	all := map[string]preflight.Identity{}
	for _, h := range k.Cluster.Hosts() {
		if _, asked := checked[h.Name]; asked {
			continue
		}
		all[h.Name] = preflight.Identity{MachineID: k.State.MachineID(h.Name)}
		if snap, seen := k.State.Probes[h.Name]; seen {
			all[h.Name] = preflight.Identity{Hostname: snap.Hostname, MachineID: snap.MachineID}
		}
	}
	return all
}

// authorities describes the cluster's CAs, keyed by the master that holds them. It is empty for a new cluster.
func (k *planChecker) authorities() map[string][]pki.Description {
	held := map[string][]pki.Description{}
	if k.State.CAHolder == "" {
		return held
	}
	for _, ca := range pki.CAs() {
		held[k.State.CAHolder] = append(held[k.State.CAHolder], k.State.Access.Bundle.Authority(ca.Name).Describe())
	}
	return held
}

// touched returns the hosts that a plan changes. It ignores steps that only wait, and hosts that are being
// removed.
func (k *planChecker) touched(p plan.Plan) map[string]bool {
	touched := map[string]bool{}
	for _, c := range p.Pending() {
		if !c.Condition {
			touched[c.ID.Host()] = true
		}
	}
	maps.DeleteFunc(touched, func(name string, _ bool) bool {
		_, known := k.Cluster.Host(name) // not a BIG-IP or the cluster
		return !known || k.Selection.Leaves(name)
	})
	return touched
}
