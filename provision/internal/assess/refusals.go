package assess

import (
	"errors"
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
)

// Refusal is why a run would change nothing: the hosts are not what the inventory says.
type Refusal struct {
	Host string `json:"host,omitempty"` // the one that it is about, if it is one
	Text string `json:"text"`           // with what to do
}

func IsRefused(all []Refusal, host string) bool {
	return slices.ContainsFunc(all, func(r Refusal) bool { return r.Host == host })
}

// ErrNoKeys is why nothing is known of a cluster but what its hosts tell.
var ErrNoKeys = errors.New("not known: it takes the cluster's keys, and no master that was reached has given them")

// refuse returns an error for which nothing may be changed. A session that inspects keeps it
// as a refusal and goes on, as long as there is a host to show.
func (a *assessor) refuse(err error) error {
	seen := func(h inventory.Host) bool { _, seen := a.State.Probes[h.Name]; return seen }
	if err == nil || !a.inspect || !slices.ContainsFunc(a.Cluster.Hosts(), seen) {
		return err
	}
	for _, r := range refusalsOf(err) {
		if !slices.Contains(a.Refusals, r) { // two looks may tell the same
			a.Refusals = append(a.Refusals, r)
		}
	}
	return nil
}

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
