package assess

import (
	"errors"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
)

// ErrNoKeys means that the API and etcd cannot be queried because no master provided credentials.
var ErrNoKeys = errors.New("not known: no reachable master provided the cluster's credentials")

// refuse normally returns err, which stops the assessment. If the cluster is only being inspected
// (Request.Inspect) and at least one host was probed, it adds err to a.Refusals and returns nil instead.
func (a *assessor) refuse(err error) error {
	seen := func(h inventory.Host) bool { _, seen := a.State.Probes[h.Name]; return seen }
	if err == nil || !a.inspect || !slices.ContainsFunc(a.Cluster.Hosts(), seen) {
		return err
	}
	var problems diag.Problems
	if !errors.As(err, &problems) {
		problems = diag.Problems{{Summary: err.Error(), Err: err}}
	}
	for _, p := range problems {
		same := func(o diag.Problem) bool { return o.Host == p.Host && o.Paragraph() == p.Paragraph() }
		if p.Stops() && !slices.ContainsFunc(a.Refusals, same) { // two checks may report the same problem
			a.Refusals = append(a.Refusals, p)
		}
	}
	return nil
}
