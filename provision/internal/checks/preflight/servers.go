package preflight

import (
	"slices"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/listing"
)

// Failure is a request to a server outside the cluster that has failed.
type Failure struct {
	Host      string // the one that asked; "" for the machine that runs drover
	Cause     string // the same for all failures that one fix mends
	Text, Fix string
	Severity  diag.Severity
	At        diag.Range // where the inventory names the server
}

// failures reports one problem for each cause, and names the further hosts that have it.
func (r checkInput) failures(check string, all []Failure) (problems diag.Problems) {
	waived := func(f Failure) bool {
		_, ok := r.Cluster.Preflight.Waiver(check, f.Host)
		return ok
	}
	for i, f := range all {
		alike := func(o Failure) bool { return o.Cause == f.Cause && o.Severity == f.Severity && waived(o) == waived(f) }
		if slices.ContainsFunc(all[:i], alike) {
			continue
		}
		var others []string
		for _, o := range all[i:] {
			if alike(o) && o.Host != f.Host && !slices.Contains(others, o.Host) {
				others = append(others, o.Host)
			}
		}
		p := diag.Problem{Host: f.Host, Severity: f.Severity, Measured: "a failed request", Wanted: "an answer", Summary: f.Text, Fix: f.Fix, At: &f.At}
		if others != nil {
			p.Summary += " (also from " + listing.Short(others, 3) + ")"
		}
		problems = append(problems, p)
	}
	return problems
}
