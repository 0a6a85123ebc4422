package status

import (
	"fmt"
	"slices"

	"github.com/droverctl/drover/provision/internal/facts"
	"github.com/droverctl/drover/provision/internal/resource"
	"github.com/droverctl/drover/provision/listing"
)

// runningProblems lists what is wrong although the units are active: the settings of others, then other programs and
// missing rules. Hosts with the same problem share a line.
func (o *Observation) runningProblems() []string {
	var order []string
	hosts := map[string][]string{}
	add := func(host, text string) {
		if hosts[text] == nil {
			order = append(order, text)
		}
		hosts[text] = append(hosts[text], host)
	}
	for _, r := range o.Wanted.Resources {
		if u, ok := r.(resource.Unit); ok {
			if flaw := resource.Flaw(u, o.State.Probes[u.Host]); flaw != "" {
				add(u.Host, fmt.Sprintf("%s is active, but %s: `drover apply` restarts it", u.Name, flaw))
			}
		}
	}
	for _, h := range o.Cluster.Hosts() {
		if o.State.Probes[h.Name].Running.Calico == facts.RulesMissing {
			add(h.Name, "Calico's rules are gone from the kernel: `drover apply` brings them back")
		}
	}
	out := slices.Clone(o.Faults)
	for _, text := range order {
		out = append(out, listing.Short(hosts[text], maxCauses)+": "+text)
	}
	return out
}
