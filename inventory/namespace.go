package inventory

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/droverctl/drover/inventory/diag"
)

// Namespace is a namespace block: what the Services of a namespace may have on each BIG-IP. drover does not make the namespace.
type Namespace struct {
	Where Where  `json:"-"`
	Name  string `json:"name"`
	// Addresses are its own, among those of the services blocks. No two namespaces share one.
	Addresses []AddressRange `json:"addresses"`
	// MemberNetworks have the members that are not its pods, such as VMs.
	MemberNetworks []netip.Prefix `json:"member_networks"`
	// MaxAddresses limits its other addresses. nil means half of those of a BIG-IP that are no namespace's own.
	MaxAddresses                *int `json:"max_addresses,omitempty"`
	MaxVirtualServers           int  `json:"max_virtual_servers"`
	MaxVirtualServersPerService int  `json:"max_virtual_servers_per_service"`
}

// UsualNamespace returns what holds for a namespace without a block.
func UsualNamespace() Namespace {
	return Namespace{MaxVirtualServers: 500, MaxVirtualServersPerService: 100}
}

var namespaceSpec = blockSpec{
	kind: "namespace", named: true, label: "shop", several: true,
	help: "Says what the Services of type `LoadBalancer` in a namespace may have on each BIG-IP. It does not make the namespace.",
	attrs: []attrSpec{
		{name: "addresses", example: `["192.0.2.10-192.0.2.19"]`, unset: "none",
			help: "Addresses of a `services` block that only this namespace gets. It gets others there only if a Service asks for them."},
		{name: "member_networks", example: `["10.20.5.0/24"]`, unset: "none",
			help: "The networks in which EndpointSlices may name members that are not the namespace's pods, such as VMs."},
		{name: "max_addresses", example: `20`, unset: "half of those that are no namespace's own",
			help: "How many addresses it may have besides its own. A freed one counts for a day."},
		{name: "max_virtual_servers", example: `1000`, help: "How many virtual servers its Services may have."},
		{name: "max_virtual_servers_per_service", example: `200`, help: "How many one Service may have. It takes one for each port and source range."},
	},
}

func decodeNamespace(b *block) Namespace {
	n := UsualNamespace()
	n.Where, n.Name = b.where, b.name
	servicesBlock{b}.addressRanges("addresses", &n.Addresses)
	b.cidrs("member_networks", &n.MemberNetworks)
	var most int
	if number(b, "max_addresses", &most, counts); b.where.Written("max_addresses") {
		n.MaxAddresses = &most
	}
	number(b, "max_virtual_servers", &n.MaxVirtualServers, atLeastOne)
	number(b, "max_virtual_servers_per_service", &n.MaxVirtualServersPerService, atLeastOne)
	return n
}

// checkNamespaces checks the namespace blocks against each other and against the services blocks.
func (d validator) checkNamespaces(c *Cluster) {
	var offered []AddressRange
	for _, f5 := range c.ServingBigIPs() {
		offered = append(offered, f5.Services.Addresses...)
	}
	for i, n := range c.Namespaces {
		if slices.ContainsFunc(c.Namespaces[:i], func(o Namespace) bool { return o.Name == n.Name }) {
			d.report(diag.Problem{Code: CodeServices, At: n.Where.Block.Ptr(), Summary: fmt.Sprintf("the namespace %q has two blocks", n.Name), Fix: "join them"})
			continue
		}
		for j, r := range n.Addresses {
			p := diag.Problem{Code: CodeServices, At: n.Where.AtElement("addresses", j).Ptr()}
			if len(offered) > 0 && !slices.ContainsFunc(offered, func(o AddressRange) bool { return o.Contains(r.First) && o.Contains(r.Last) }) {
				p.Summary, p.Fix = fmt.Sprintf("the range %s is not within a range of a services block", r), "add it to the addresses of a BIG-IP's services block"
			} else if k := slices.IndexFunc(c.Namespaces[:i], func(o Namespace) bool { return slices.ContainsFunc(o.Addresses, r.overlaps) }); k >= 0 {
				p.Summary, p.Fix = fmt.Sprintf("the range %s overlaps one of the namespace %q", r, c.Namespaces[k].Name), "give each address to one namespace"
			} else {
				continue
			}
			d.report(p)
		}
	}
}
