package status

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/core/resource/diagnostics"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/listing"
)

// runningProblems lists what is wrong although the units are active: the settings of others, then other programs and
// missing rules. Hosts with the same problem share a line.
func (o *Observation) runningProblems() (ps problems) {
	var flaws alike
	for _, r := range o.Wanted.Resources {
		if u, ok := r.(resource.Unit); ok {
			if flaw := u.Flaw(o.State.Probes[u.Host]); flaw != "" {
				flaws.add(u.Host, fmt.Sprintf("%s is active, but %s", u.Name, flaw))
			}
		}
	}
	for _, h := range o.Cluster.Hosts() {
		if o.State.Probes[h.Name].Running.Calico == probe.RulesMissing {
			flaws.add(h.Name, "Calico's rules are gone from the kernel")
		}
		if o.State.Probes[h.Name].Running.Legacy == probe.LegacyStale {
			flaws.add(h.Name, "Calico's former rules in legacy iptables drop the traffic of new pods")
		}
	}
	effects := assess.KubeletFaults(o.Result, o.Source.Now())
	for _, fault := range o.Faults {
		rank := harmHost
		if slices.Contains(o.Outages, fault) {
			rank = harmClients
		} else if slices.Contains(o.Risks, fault) {
			rank = harmLater
		} else if slices.Contains(effects, fault) {
			rank = harmEffect
		}
		ps.adopt(rank, "see `drover help drift`", fault)
	}
	for _, line := range flaws.lines() {
		ps.add(harmHost, "`drover apply`", "%s", line)
	}
	return ps
}

// unservedProblems names the Services of type LoadBalancer that have no ready pod, or no member up. For `drover check` that is no fault, because
// `drover apply` cannot mend that.
func (o *Observation) unservedProblems(ctx context.Context) (ps problems) {
	ctx, cancel := wait.WithTimeout(ctx, diagnostics.Limit)
	defer cancel()
	found := o.State.API.Balancing.WithPods(ctx, o.State.Access)
	if found.PodsErr != nil {
		ps.add(harmLater, "`drover bigip services` shows the pools", "whether the Services of type LoadBalancer have pods is not known: %v", found.PodsErr)
	}
	for _, text := range found.Unserved() {
		ps.add(harmClients, "`drover bigip services` shows the members, and `kubectl describe service` the Events", "%s", text)
	}
	var names []string
	empty := found.Empty(o.Source.Now())
	for _, key := range empty {
		names = append(names, key.String())
	}
	if len(empty) > 0 {
		ps.add(harmClients, fmt.Sprintf("start its pods, or correct its selector: see `kubectl -n %s describe service %s`", empty[0].Namespace, empty[0].Name),
			"Service %s: no pod is ready, so the BIG-IPs have nowhere to send its requests", listing.Short(names, maxCauses))
	}
	return ps
}

// Notices returns Status.Notices for a day.
func (o *Observation) Notices(today time.Time) []string {
	running := func(component string) []string { return versions.Running(o.Cluster, o.State.Probes, component) }
	return append(inventory.SupportNotices(today, running), listing.First(o.State.API.Balancing.Warnings(), 10)...)
}
