package assess

import (
	"errors"
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
)

// Refusal is a mismatch between the hosts and the inventory that prevents drover from making changes.
type Refusal struct {
	Host string `json:"host,omitempty"` // empty unless it concerns a single host
	Text string `json:"text"`           // includes the fix
}

// IsRefused reports whether one of the refusals concerns a host.
func IsRefused(all []Refusal, host string) bool {
	return slices.ContainsFunc(all, func(r Refusal) bool { return r.Host == host })
}

// ErrNoKeys means that the API and etcd cannot be queried because no master provided credentials.
var ErrNoKeys = errors.New("not known: no reachable master provided the cluster's credentials")

// refuse normally returns err, which stops the assessment. If the cluster is only being inspected
// (Request.Inspect) and at least one host was probed, it adds err to a.Refusals and returns nil instead.
func (a *assessor) refuse(err error) error {
	seen := func(h inventory.Host) bool { _, seen := a.State.Probes[h.Name]; return seen }
	if err == nil || !a.inspect || !slices.ContainsFunc(a.Cluster.Hosts(), seen) {
		return err
	}
	for _, r := range refusalsOf(err) {
		if !slices.Contains(a.Refusals, r) { // two checks may report the same problem
			a.Refusals = append(a.Refusals, r)
		}
	}
	return nil
}

// refusalsOf converts err to refusals: one for each blocking diagnostic in it, or a single one for any other error.
func refusalsOf(err error) []Refusal {
	var problems diag.Problems
	if !errors.As(err, &problems) {
		return []Refusal{{Text: err.Error()}}
	}
	var out []Refusal
	for _, p := range problems {
		if !p.Stops() {
			continue
		}
		text := p.Summary
		if p.Detail != "" {
			text += "\n" + p.Detail
		}
		out = append(out, Refusal{p.Host, fmt.Sprintf("%s\nfix: %s", text, p.Fix)})
	}
	return out
}
