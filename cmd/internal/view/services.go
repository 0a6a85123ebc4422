package view

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/droverctl/drover/provision/inspect/status"
	"github.com/droverctl/drover/provision/listing"
)

// Services prints the result of `drover bigip services`: for each BIG-IP a row for each port of a Service, and then
// the problems.
func (v View) Services(s status.ServicesStatus, f Format) error {
	if f == JSON {
		return v.json(s)
	}
	if len(s.BigIPs) == 0 {
		return v.Line("no bigip of the inventory has a services block: `drover help services` shows one")
	}
	var b strings.Builder
	for _, f5 := range s.BigIPs {
		if f5.Why != "" {
			fmt.Fprintf(&b, "%s  partition %s: not known\n\n", f5.Name, f5.Partition)
			continue
		}
		fmt.Fprintf(&b, "%s  partition %s: %s, %d of %d addresses left\n",
			f5.Name, f5.Partition, listing.Count(len(f5.Services), "Service"), f5.AddressesLeft, f5.Addresses)
		rows := []string{"  SERVICE\tADDRESS\tPORT\tMEMBERS"}
		for _, service := range f5.Services {
			for _, p := range service.Ports {
				rows = append(rows, fmt.Sprintf("  %s/%s\t%s\t%d/%s\t%s",
					service.Namespace, service.Name, cmp.Or(service.Address, "none"), p.Port, p.Protocol, memberWords(p)))
			}
		}
		if len(rows) > 1 {
			table(&b, rows)
		}
		b.WriteString("\n")
	}
	for _, p := range s.Problems {
		fmt.Fprintf(&b, "! %s\n", p)
	}
	return v.Line(strings.TrimRight(b.String(), "\n"))
}

// memberWords counts the members of a port by state, as in "2 up, 1 draining".
func memberWords(p status.ServedPort) string {
	var words []string
	for _, state := range []status.MemberState{status.MemberUp, status.MemberDraining, status.MemberDown, status.MemberUnchecked} {
		if n := p.Count(state); n > 0 {
			words = append(words, fmt.Sprintf("%d %s", n, state))
		}
	}
	return cmp.Or(strings.Join(words, ", "), "none")
}
