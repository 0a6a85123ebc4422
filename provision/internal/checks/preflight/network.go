package preflight

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
)

// This file checks a host's addresses, routes and DNS.

// addressAbsent reports a host whose inventory address is on none of its interfaces, as happens behind NAT. It reports
// nothing if the interfaces could not be read.
func addressAbsent(_ *inventory.Cluster, s subject) diag.Problems {
	if _, ok := s.ownInterface(); ok || !s.facts.NetworkSeen {
		return nil
	}
	var has []string
	for _, i := range s.facts.Interfaces {
		for _, a := range i.Addresses {
			if a.Addr().Is4() && !a.Addr().IsLoopback() && !isCalicoInterface(i.Name) {
				has = append(has, fmt.Sprintf("%s on %s", a.Addr(), i.Name))
			}
		}
	}
	measured := "no IPv4 address"
	if len(has) > 0 {
		measured = strings.Join(has, ", ")
	}
	return diag.Problems{{
		Measured: measured, Wanted: s.Address.String(),
		Summary: fmt.Sprintf("none of its interfaces has the address %s, which its components are to listen on (it has %s)", s.Address, measured),
		Fix:     "use an address of one of the host's interfaces; put a NAT address into ssh_config as its HostName",
		At:      s.Where.At("address").Ptr(),
	}}
}

// mtuDiffers reports hosts whose cluster interface does not have the most common MTU.
func mtuDiffers(r checkInput) diag.Problems {
	by := map[int]int{}
	for _, s := range r.hosts {
		if i, ok := s.ownInterface(); ok {
			by[i.MTU]++
		}
	}
	if len(by) < 2 {
		return nil
	}
	// On a tie the smaller MTU wins, because it works for all hosts.
	most := slices.MaxFunc(slices.Sorted(maps.Keys(by)), func(a, b int) int { return by[a] - by[b] })
	var all diag.Problems
	for _, s := range r.hosts {
		i, ok := s.ownInterface()
		if !ok || i.MTU == most {
			continue
		}
		all = append(all, diag.Problem{
			Host: s.Name, Severity: diag.Warning, Measured: fmt.Sprint(i.MTU), Wanted: fmt.Sprint(most),
			Summary: fmt.Sprintf("its interface %s has an MTU of %d, where most hosts have %d: large packets between them may be dropped silently", i.Name, i.MTU, most),
			Fix:     fmt.Sprintf("give the interface an MTU of %d there, if the network carries it", most),
			At:      s.Where.At("address").Ptr(),
		})
	}
	return all
}

// networkOverlap reports host networks that overlap the pod or service CIDR. A less specific route through a gateway, such as the
// default route, is harmless. So is a route that drops pods' addresses and loses to Calico's. One that loses and leads
// somewhere shows that others use the network: that stops a new host, but not a member, where `drover check` accepts it.
func networkOverlap(c *inventory.Cluster, s subject) diag.Problems {
	type network struct {
		prefix netip.Prefix
		what   string
		near   bool // directly attached, not behind a gateway
		loses  bool // a route that does not keep pods from being reached
		drops  bool // a route that leads nowhere
	}
	var networks []network
	for _, i := range s.facts.Interfaces {
		for _, a := range i.Addresses {
			if !isCalicoInterface(i.Name) && a.Addr().Is4() && !a.Addr().IsLoopback() {
				networks = append(networks, network{prefix: a.Masked(), what: "on " + i.Name, near: true})
			}
		}
	}
	for _, t := range s.facts.Routes {
		if !t.IsCalicos() && t.To.Bits() > 0 && t.Proto != "kernel" { // kernel routes duplicate the interfaces' networks
			networks = append(networks, network{t.To, routed(t), t.Via == "", t.Fault(c).Summary == "", t.Kind != ""})
		}
	}
	var all diag.Problems
	for _, n := range networks {
		for _, of := range []struct {
			attr   string
			prefix netip.Prefix
		}{{"pod_cidr", c.PodCIDR}, {"service_cidr", c.ServiceCIDR}} {
			loses := n.loses && of.prefix == c.PodCIDR
			if !n.prefix.Overlaps(of.prefix) || !n.near && n.prefix.Bits() < of.prefix.Bits() || loses && n.drops {
				continue
			}
			severity := diag.Error
			if loses && s.member() {
				severity = diag.Warning
			}
			all = append(all, diag.Problem{
				Severity: severity, Measured: n.prefix.String(), Wanted: fmt.Sprintf("nothing in %s", of.prefix),
				Summary: fmt.Sprintf("it has the network %s (%s), which overlaps %s %s", n.prefix, n.what, of.attr, of.prefix),
				Fix:     fmt.Sprintf("choose a %s that nothing there uses, or take the network off the host", of.attr),
				At:      c.Where.At(of.attr).Ptr(),
			})
		}
	}
	return all
}

// routed describes a route for a message.
func routed(t hostfacts.Route) string {
	switch {
	case t.Via != "" && t.Interface != "":
		return fmt.Sprintf("a route via %s on %s", t.Via, t.Interface)
	case t.Interface != "":
		return "a route to " + t.Interface
	}
	return "a route"
}

// isCalicoInterface reports whether Calico created the interface, for a pod or as its tunnel.
func isCalicoInterface(name string) bool {
	return strings.HasPrefix(name, "cali") || name == "vxlan.calico"
}

// dnsBroken reports an /etc/resolv.conf that pods cannot use, unless the kubelet is configured to use another file. It
// also reports required names that the host cannot resolve.
func dnsBroken(_ *inventory.Cluster, s subject) diag.Problems {
	var all diag.Problems
	if _, own := s.Kubelet.Config["resolvConf"]; !own {
		for _, n := range s.facts.Nameservers {
			if a, err := netip.ParseAddr(n); err != nil || !a.IsLoopback() {
				continue
			}
			all = append(all, diag.Problem{
				Measured: n, Wanted: "a name server that pods can ask",
				Summary: fmt.Sprintf("/etc/resolv.conf names %s: in CoreDNS's pod that is CoreDNS itself, which refuses to start when it would ask itself", n),
				Fix:     `list the servers that it asks in a file on the host, and name that: kubelet { config = { resolvConf = "/etc/resolv.pods.conf" } }`,
				At:      s.Kubelet.Where.At("config").Ptr(),
			})
			break
		}
		if len(s.facts.Nameservers) == 0 {
			all = append(all, diag.Problem{
				Severity: diag.Warning, Measured: "no name server", Wanted: "a name server",
				Summary: cmp.Or(s.facts.Services.ResolvConf, "/etc/resolv.conf") + " names no name server, so pods there can only resolve cluster names",
				Fix:     "name one in the host's network settings",
			})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.facts.Resolves)) {
		if !s.facts.Resolves[name] {
			all = append(all, diag.Problem{
				Measured: "not found", Wanted: name,
				Summary: fmt.Sprintf("it finds no address for %s, which it has to reach", name),
				Fix:     fmt.Sprintf("look at `getent ahostsv4 %s` there and at /etc/resolv.conf", name),
			})
		}
	}
	return all
}

// Names returns the DNS names that the hosts must be able to resolve.
func Names(c *inventory.Cluster) []string {
	var names []string
	add := func(host string) {
		host, _, _ = strings.Cut(host, ":")
		if _, err := netip.ParseAddr(host); err != nil && host != "" {
			names = append(names, host)
		}
	}
	add(c.API.Endpoint)
	for _, r := range c.AllRegistries() {
		if r.Mirror != "" && c.Artifacts.Bundle == "" {
			add(r.Host())
		}
	}
	if !c.Artifacts.Sent() {
		_, host, _ := strings.Cut(c.Artifacts.Mirror, "://")
		host, _, _ = strings.Cut(host, "/")
		add(host)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
