package preflight

import (
	"fmt"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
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

// forwardPolicy reports forward chains that drop the cluster's traffic. That is an error for a host that is about to
// join and attract requests. On a member it must not hold up other repairs.
func forwardPolicy(c *inventory.Cluster, s subject) diag.Problems {
	var all diag.Problems
	for _, chain := range s.facts.Foreign.HarmfulChains(c, s.Role, "") {
		p := diag.Problem{Measured: chain.String() + ": policy drop", Wanted: "the traffic of pods accepted", Summary: chain.Summary(), Fix: chain.Fix(c)}
		if s.member() {
			p.Severity = diag.Warning
		}
		all = append(all, p)
	}
	return all
}

// firewallFlush warns of an enabled nftables.service whose file deletes all rules.
func firewallFlush(_ *inventory.Cluster, s subject) diag.Problems {
	file := s.facts.FlushedBy
	if file == "" {
		return nil
	}
	return diag.Problems{{
		Severity: diag.Warning, Measured: "flush ruleset in " + file, Wanted: "only its own tables flushed",
		Summary: fmt.Sprintf("nftables.service is enabled, and %s has `flush ruleset`: each reload deletes the rules of kube-proxy and Calico", file),
		Fix:     "flush only the file's own tables, such as `flush table inet filter`; reload the service, and do not restart or stop it",
	}}
}
