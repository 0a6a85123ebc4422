package preflight

import (
	"fmt"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
)

// This file checks values that must be unique to a host.

// duplicates reports hosts that share a value. value returns it for a host that is being checked, and other for the
// inventory's remaining hosts. Empty values are ignored. problem builds the report; first is the name of the other
// host. The problem goes to the host that comes later in the inventory, or to the earlier one if only that is being
// checked.
func (r checkInput) duplicates(
	value func(s subject) string, other func(Identity) string, problem func(s subject, value, first string) diag.Problem,
) diag.Problems {
	checked := map[string]subject{}
	for _, s := range r.hosts {
		checked[s.Name] = s
	}
	first := map[string]string{} // value to host
	var all diag.Problems
	for _, h := range r.Cluster.Hosts() {
		s, isChecked := checked[h.Name]
		var v string
		if isChecked {
			v = value(s)
		} else {
			v = other(r.Others[h.Name])
		}
		if v == "" {
			continue
		}
		before, taken := first[v]
		if !taken {
			first[v] = h.Name
			continue
		}
		if !isChecked { // report the earlier host instead
			if s, isChecked = checked[before]; !isChecked {
				continue
			}
			before = h.Name
		}
		p := problem(s, v, before)
		p.Host = s.Name
		all = append(all, p)
	}
	return all
}

// incomparable is the "other" argument of duplicates for values that Identity lacks. Hosts that are not being
// checked are then left out of the comparison.
func incomparable(Identity) string { return "" }

const duplicateFix = "check that both addresses in the inventory are right; if they are, one machine was copied from the other: "

// NewMachineID is the fix for a machine with another's machine-id. systemd-machine-id-setup may take the same one again
// from D-Bus or the hypervisor, and the journal is kept under the ID.
const NewMachineID = "give it a machine-id of its own, there: " +
	"`sudo sh -c 'systemd-id128 new >/etc/machine-id && rm -f /var/lib/dbus/machine-id && systemctl restart systemd-journald'`"

func machineIDTwice(r checkInput) diag.Problems {
	return r.duplicates(
		func(s subject) string { return s.facts.MachineID },
		func(i Identity) string { return i.MachineID },
		func(_ subject, id, first string) diag.Problem {
			return diag.Problem{
				Measured: id, Wanted: "a machine-id of its own",
				Summary: fmt.Sprintf("its machine-id %s is also that of %s: they are copies of one machine, or one machine with two addresses", id, first),
				Fix:     duplicateFix + NewMachineID,
			}
		})
}

// productUUIDTwice reports machines with the same product UUID. It ignores hosts with the same boot ID, which are containers on
// one machine.
func productUUIDTwice(r checkInput) diag.Problems {
	boots := map[string]string{}
	for _, s := range r.hosts {
		boots[s.Name] = s.facts.BootID
	}
	var all diag.Problems
	for _, p := range r.duplicates(
		func(s subject) string { return s.facts.ProductUUID },
		incomparable,
		func(s subject, id, first string) diag.Problem {
			if s.facts.BootID != "" && s.facts.BootID == boots[first] {
				return diag.Problem{}
			}
			return diag.Problem{
				Measured: id, Wanted: "a product UUID of its own",
				Summary: fmt.Sprintf("its product UUID %s is also that of %s: they are copies of one virtual machine", id, first),
				Fix:     duplicateFix + "have the hypervisor give it a UUID of its own",
			}
		}) {
		if p.Summary != "" {
			all = append(all, p)
		}
	}
	return all
}

func macTwice(r checkInput) diag.Problems {
	return r.duplicates(
		func(s subject) string {
			i, _ := s.ownInterface()
			return i.MAC
		},
		incomparable,
		func(s subject, mac, first string) diag.Problem {
			i, _ := s.ownInterface()
			return diag.Problem{
				Measured: mac, Wanted: "a MAC address of its own",
				Summary: fmt.Sprintf("its interface %s has the MAC address %s, which is also that of %s: a switch may deliver packets to the wrong host", i.Name, mac, first),
				Fix:     duplicateFix + "give its interface another MAC address",
				At:      s.Where.At("address").Ptr(),
			}
		})
}

func hostnameTwice(r checkInput) diag.Problems {
	return r.duplicates(
		func(s subject) string { return s.facts.Hostname },
		func(i Identity) string { return i.Hostname },
		func(s subject, name, first string) diag.Problem {
			return diag.Problem{
				Severity: diag.Warning, Measured: name, Wanted: "a host name of its own",
				Summary: fmt.Sprintf("its host name %s is also that of %s: logs and Puppet would take one for the other", name, first),
				Fix:     fmt.Sprintf("`hostnamectl set-hostname %s` there", s.Name),
			}
		})
}

// ownInterface returns the interface that has the host's inventory address.
func (s subject) ownInterface() (hostfacts.Interface, bool) {
	for _, i := range s.facts.Interfaces {
		for _, a := range i.Addresses {
			if a.Addr() == s.Address {
				return i, true
			}
		}
	}
	return hostfacts.Interface{}, false
}
