package fromhosts

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
)

// Inputs holds the data for an initial inventory.
type Inputs struct {
	Cluster string        // the cluster's name
	Masters []string      // the operator's choice, by Host.Given or inventory name; nil: choose automatically
	SSH     inventory.SSH // from the command line; empty fields are left to ssh_config
	Hosts   []Host        // at least one, in the operator's order
}

// Host is one machine that was reached.
type Host struct {
	Given   string     // the name or address on the command line
	Address netip.Addr // the address of the SSH connection; invalid if unknown
	Port    int
	HostKey string          // its SSH host key
	Facts   hostfacts.Facts // what was read on the machine: login, hostname, interfaces, routes
}

// Draft is a generated inventory.
type Draft struct {
	Text           []byte
	Masters, Nodes []string
	Notes          []string // automatic choices that the operator should review
}

// Write generates the inventory.
func Write(in Inputs) (Draft, error) {
	var p page
	var err error
	p.Cluster, p.SSH = in.Cluster, in.SSH
	if p.PodCIDR, p.ServiceCIDR, err = networks(in.Hosts); err != nil {
		return Draft{}, err
	}
	if p.SSH.User = in.Hosts[0].Facts.Login; p.SSH.User != "root" {
		p.SSH.Become = inventory.BecomeSudo
	}
	for _, h := range in.Hosts {
		row, err := p.row(h)
		if err != nil {
			return Draft{}, err
		}
		p.Hosts = append(p.Hosts, row)
	}
	p.commentMTU()
	chosen, notes, err := masters(in, p.Hosts)
	if err != nil {
		return Draft{}, err
	}
	d := Draft{Masters: chosen, Notes: notes}
	for i, h := range p.Hosts {
		if p.Hosts[i].Role = inventory.RoleMaster; !slices.Contains(chosen, h.Name) {
			p.Hosts[i].Role = inventory.RoleNode
			d.Nodes = append(d.Nodes, h.Name)
		}
	}
	// kube_master sorts before kube_node.
	slices.SortStableFunc(p.Hosts, func(a, b row) int { return strings.Compare(string(a.Role), string(b.Role)) })
	p.Masters, p.Notes = chosen, notes
	d.Text, err = p.text()
	return d, err
}

// row is one host of the inventory.
type row struct {
	Role    inventory.Role
	Name    string
	Address netip.Addr
	MTU     int
	Comment string        // printed next to the address
	SSH     inventory.SSH // overrides of the common settings
}

// row builds a host's inventory entry. Its address is that of the SSH connection if the host has it on an
// interface, or else one on the interface of the default route, or else the first.
func (p *page) row(h Host) (row, error) {
	r := row{Name: name(h)}
	all := addresses(h.Facts)
	if len(all) == 0 {
		return r, fmt.Errorf("%s has no IPv4 address that other machines could reach: give it one, or leave it out", h.Given)
	}
	i := slices.IndexFunc(all, func(a address) bool { return a.IP == h.Address })
	if i < 0 {
		i = max(0, slices.IndexFunc(all, func(a address) bool { return a.Interface == defaultInterface(h.Facts) }))
	}
	r.Address, r.MTU = all[i].IP, all[i].MTU
	if others := slices.Delete(slices.Clone(all), i, i+1); len(others) > 0 {
		r.Comment = "on " + all[i].Interface + "; it also has " + others[0].String()
		for _, a := range others[1:] {
			r.Comment += ", " + a.String()
		}
	}
	if login := h.Facts.Login; login != p.SSH.User {
		if r.SSH.User, r.SSH.Become = login, inventory.BecomeSudo; login == "root" {
			r.SSH.Become = inventory.BecomeNone
		}
	}
	// known_hosts and ssh_config may not know the host by its inventory name.
	if h.Given != r.Name && h.Given != r.Address.String() {
		r.SSH.HostKey = h.HostKey
		if h.Port != 22 && p.SSH.Port == 0 {
			r.SSH.Port = h.Port
		}
	}
	return r, nil
}

// name returns the host's name for the inventory: the first DNS label of the name on the command line or, if an
// IP address was given there, of the machine's own hostname.
func name(h Host) string {
	from := h.Given
	if _, err := netip.ParseAddr(from); err == nil {
		from = h.Facts.Hostname
	}
	from, _, _ = strings.Cut(strings.ToLower(from), ".")
	return strings.ReplaceAll(from, "_", "-")
}

// masters chooses the masters: those that the operator named, or else those with a name like "master", or else the
// first host. An automatic choice is an odd number, because an even number of etcd members tolerates no more
// failures than one fewer.
func masters(in Inputs, hosts []row) (chosen, notes []string, err error) {
	for _, m := range in.Masters {
		i := slices.IndexFunc(in.Hosts, func(h Host) bool { return h.Given == m || name(h) == m })
		if i < 0 {
			return nil, nil, fmt.Errorf("--master %s is none of the given hosts: give it as one of them, too", m)
		}
		chosen = append(chosen, hosts[i].Name)
	}
	if len(chosen) > 0 {
		return chosen, nil, nil
	}
	for _, h := range hosts {
		if soundsLikeMaster(h.Name) {
			chosen = append(chosen, h.Name)
		}
	}
	switch n := len(chosen); {
	case n == 0:
		chosen = []string{hosts[0].Name}
		notes = append(notes, fmt.Sprintf("%s is the master because it is the first host: no name says which one is", chosen[0]))
	case n%2 == 0:
		last := chosen[n-1]
		chosen = chosen[:n-1]
		notes = append(notes, fmt.Sprintf("%s is a kube_node: "+
			"etcd needs more than half of its members, so %d masters survive no more losses than %d", last, n, n-1))
	}
	return chosen, notes, nil
}

// soundsLikeMaster reports whether a name contains "master", "control" or the word "cp".
func soundsLikeMaster(name string) bool {
	words := strings.FieldsFunc(name, func(r rune) bool { return r < 'a' || r > 'z' })
	return slices.ContainsFunc(words, func(w string) bool {
		return strings.Contains(w, "master") || strings.Contains(w, "control") || w == "cp"
	})
}

// commentMTU adds each host's MTU as a comment unless all hosts have the same MTU. With different MTUs, large
// packets may be lost.
func (p *page) commentMTU() {
	if !slices.ContainsFunc(p.Hosts, func(r row) bool { return r.MTU != p.Hosts[0].MTU }) {
		return
	}
	for i, r := range p.Hosts {
		p.Hosts[i].Comment = strings.TrimSuffix(fmt.Sprintf("MTU %d; %s", r.MTU, r.Comment), "; ")
	}
}
