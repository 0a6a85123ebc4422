package identity

import (
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/machine/probe"
)

// Refused returns an error if the inventory asks for a change that drover cannot make to the hosts in seen, such as
// a change of the pod CIDR or another immutable setting. Each host recorded those settings in its membership file
// (its note) when it joined. Refused does not block a reset.
func Refused(c *inventory.Cluster, seen map[string]probe.Snapshot) error {
	notes, problems := readNotes(c, seen)
	for _, want := range membership.Of(c) {
		if p := changed(c, notes, want); p != nil {
			problems = append(problems, *p)
		}
	}
	c.Quote(problems)
	return problems.Err()
}

// changed compares an immutable setting with the values in the membership files of this cluster's hosts.
// Files that lack the setting are skipped: the next apply adds it.
func changed(c *inventory.Cluster, notes map[string]membership.Note, want membership.Setting) *diag.Problem {
	by := map[string]string{} // value → first host that has it
	var values []string       // in the order of the hosts
	for _, h := range c.Hosts() {
		n, noted := notes[h.Name]
		value := n.Value(want.Name)
		if !noted || n.Cluster != c.Name || value == "" { // hosts of other clusters are reported by readNotes
			continue
		}
		if by[value] == "" {
			by[value] = h.Name
			values = append(values, value)
		}
	}
	switch {
	case len(values) > 1:
		slices.Sort(values)
		words := make([]string, len(values))
		for i, v := range values {
			words[i] = fmt.Sprintf("%s (on %s)", v, by[v])
		}
		return &diag.Problem{
			Code: "setting-disputed", At: want.At.Ptr(),
			Summary: fmt.Sprintf("the hosts do not agree on the cluster's %s: %s", want.Name, strings.Join(words, ", ")),
			Detail:  fmt.Sprintf("Each host notes it in %s when it becomes a member, and a cluster has one only.", membership.Path),
			Fix:     "find the host whose note was changed: correct its note, or run `drover reset HOST` and add it again",
		}
	case len(values) == 1 && values[0] != want.Value:
		return &diag.Problem{
			Code: "setting-changed", At: want.At.Ptr(),
			Summary: fmt.Sprintf("%s cannot be changed: the cluster has %s, as %s says, and the inventory has %s", want.Name, values[0], by[values[0]], want.Value),
			Detail:  want.Why,
			Fix:     fmt.Sprintf("set %s back to %s; %s", want.Name, values[0], want.Instead),
		}
	}
	return nil
}
