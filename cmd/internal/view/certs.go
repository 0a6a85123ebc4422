package view

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/inspect/certs"
	"github.com/droverctl/drover/provision/listing"
)

// Certs prints the result of `drover certs`. In text, the certificates with the same name and renewer share a row,
// which shows the one that ends first.
func (v View) Certs(r certs.Report, f Format) error {
	if f == JSON {
		return v.json(r)
	}
	type group struct {
		first certs.Certificate
		hosts int
	}
	var groups []group
	for _, c := range r.Certificates {
		i := slices.IndexFunc(groups, func(g group) bool { return g.first.Name == c.Name && g.first.RenewedBy == c.RenewedBy })
		if i < 0 { // after the others of its name
			i = len(groups)
			if same := slices.IndexFunc(groups, func(g group) bool { return g.first.Name == c.Name }); same >= 0 {
				i = same + 1
			}
			groups = slices.Insert(groups, i, group{first: c})
		}
		if groups[i].hosts++; c.NotAfter.Before(groups[i].first.NotAfter) {
			groups[i].first = c
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "cluster %s: %s\n", r.Cluster, listing.Count(len(r.Certificates), "certificate"))
	rows := []string{"\nNAME\tHOSTS\tFIRST END\tDAYS\tON\tRENEWED BY\tUSED BY"}
	var byApply *certs.Certificate // the first to end
	for _, g := range groups {
		c := g.first
		rows = append(rows, fmt.Sprintf("%s\t%d\t%s\t%d\t%s\t%s\t%s", c.Name, g.hosts, c.NotAfter.Format(time.DateOnly), c.DaysLeft, c.Host, c.RenewedBy, c.UsedBy))
		if c.RenewedBy == certs.ByApply && (byApply == nil || c.NotAfter.Before(byApply.NotAfter)) {
			byApply = &c
		}
	}
	if len(groups) > 0 {
		table(&b, rows)
	}
	if byApply != nil && byApply.ApplyWithin != "" {
		fmt.Fprintf(&b, "\nRun `drover apply` in the %s before %s: nothing else renews %s on %s.\n",
			byApply.ApplyWithin, byApply.NotAfter.Format(time.DateOnly), byApply.Name, byApply.Host)
	}
	problems(&b, r.Problems)
	return v.Line(strings.TrimRight(b.String(), "\n"))
}
