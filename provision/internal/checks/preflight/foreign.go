package preflight

import (
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/machine/interference"
)

// This file checks for settings of others that keep units or the network from working.

// unitOverridden reports drop-ins that replace the command of one of drover's units. That is an error if the unit is
// about to be written or started, which would run the drop-in's command. Otherwise it must not hold up other repairs.
func unitOverridden(r checkInput) diag.Problems {
	return each(func(c *inventory.Cluster, s subject) diag.Problems {
		var all diag.Problems
		for _, d := range s.facts.Foreign.HarmfulDropIns(c, s.Role) {
			p := diag.Problem{Measured: d.Path, Wanted: "no drop-in that sets ExecStart", Summary: d.Summary(), Fix: d.Fix()}
			// The cluster works without drover's controller.
			if d.Unit == manifests.ControllerUnit || s.ours(d.Unit) && (r.Starts == nil || !r.Starts(s.Name, d.Unit)) {
				p.Severity = diag.Warning
			}
			all = append(all, p)
		}
		return all
	})(r)
}

// forwardPolicy reports forward chains that drop the cluster's traffic. A member only gets a warning, unless the plan
// takes away the rules by which Calico has accepted that traffic so far.
func forwardPolicy(r checkInput) diag.Problems {
	return each(func(c *inventory.Cluster, s subject) (all diag.Problems) {
		for _, f := range s.facts.Foreign.ForwardFaults(c, s.Role) {
			p := diag.Problem{Severity: s.unlessMember(), Measured: "not forwarded", Wanted: "the traffic of pods accepted", Summary: f.Summary, Fix: f.Fix}
			if slices.ContainsFunc(s.facts.Foreign.Chains, interference.Chain.IsLegacy) && r.movesRules(s.Name) {
				p.Severity = diag.Error
			}
			all = append(all, p)
		}
		return all
	})(r)
}

// firewallFlush warns of a firewall service that deletes the rules of others when it is reloaded.
func firewallFlush(_ *inventory.Cluster, s subject) (all diag.Problems) {
	warn := func(measured, summary, fix string) {
		all = append(all, diag.Problem{Severity: diag.Warning, Measured: measured, Wanted: "only its own tables flushed", Summary: summary, Fix: fix})
	}
	if file := s.facts.FlushedBy; file != "" {
		warn("flush ruleset in "+file, fmt.Sprintf("nftables.service is enabled, and %s has `flush ruleset`: each reload deletes the rules of kube-proxy and Calico", file),
			"flush only the file's own tables, such as `flush table inet filter`; reload the service, and do not restart or stop it")
	}
	const effect = ": each reload deletes Calico's rules, and no network policy holds there until they are back, within 3 minutes"
	switch {
	case !s.facts.Firewall.Flushes:
	case s.facts.Foreign.Manager == interference.UFW:
		warn("MANAGE_BUILTINS=yes", "ufw has MANAGE_BUILTINS=yes"+effect, "set it to no, its default, in /etc/default/ufw")
	default:
		warn("firewalld 1", "it runs firewalld 1"+effect, "make each change with and without --permanent instead of reloading; after a reload, `drover apply` brings them back at once")
	}
	return all
}
