package preflight

import (
	"fmt"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/puppet/catalog"
)

// Puppet holds the conflicts between a host's Puppet agent and drover.
type Puppet struct {
	Conflicts []catalog.Conflict // what both Puppet and drover would manage
	// From names the source of the agent's resource list: "catalog", "resources.txt", or "" if neither was
	// read.
	From string
	// Why explains why the agent's resource list could not be read in full. It is empty otherwise.
	Why string
	// Err is set if the agent could not be probed.
	Err error
}

// puppetManaged reports resources that both Puppet and drover manage. Each would undo the other's changes on every run.
func puppetManaged(r checkInput) diag.Problems {
	var all diag.Problems
	for _, s := range r.hosts {
		p, there := r.Puppet[s.Name]
		if !there {
			continue
		}
		for _, problem := range p.problems() {
			problem.Host = s.Name
			all = append(all, problem)
		}
	}
	return all
}

const managedByDroverOnly = "what drover writes is managed by drover alone"

func (p Puppet) problems() diag.Problems {
	switch {
	case p.Err != nil:
		return diag.Problems{{
			Measured: "not known", Wanted: managedByDroverOnly,
			Summary: fmt.Sprintf("cannot determine what Puppet manages there: %v", p.Err),
			Fix:     "see that `puppet config print` works there as root",
		}}
	case p.From == "" && p.Why == "": // the agent has never run, and manages nothing
		return nil
	case p.From == "":
		return diag.Problems{{
			Severity: diag.Warning, Measured: "not known", Wanted: managedByDroverOnly,
			Summary: "what Puppet manages there is not known: " + p.Why,
			Fix:     "run `puppet agent -t` there to regenerate it",
		}}
	}
	var out diag.Problems
	for _, group := range grouped(p.Conflicts) {
		c := group[0]
		problem := diag.Problem{Measured: c.Resource.String() + " at " + c.Place(), Wanted: managedByDroverOnly}
		if c.Bearable { // the conflict may be harmless
			problem.Severity = diag.Warning
		}
		problem.Summary = fmt.Sprintf("%s: Puppet's %s %s (%s)", listed(names(group)), c.Resource, c.Why, c.Place())
		if p.From != "catalog" {
			problem.Summary += ", by the titles in " + p.From + " alone"
		}
		problem.Fix = c.Fix
		if problem.Fix == "" {
			problem.Fix = "take it out of what Puppet manages there (of a directory that is purged: `ignore` it), and let the agent run once; " +
				"when puppet-managed is waived, drover writes it, Puppet writes it back at its next run, and so on"
		}
		out = append(out, problem)
	}
	return out
}

// grouped groups conflicts by Puppet resource and reason.
func grouped(all []catalog.Conflict) [][]catalog.Conflict {
	var groups [][]catalog.Conflict
	index := map[string]int{}
	for _, c := range all {
		key := c.Resource.String() + c.Why
		i, known := index[key]
		if !known {
			i = len(groups)
			index[key], groups = i, append(groups, nil)
		}
		groups[i] = append(groups[i], c)
	}
	return groups
}

func names(group []catalog.Conflict) []string {
	var out []string
	for _, c := range group {
		out = append(out, c.What)
	}
	return out
}
