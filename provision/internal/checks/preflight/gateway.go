package preflight

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
	"github.com/droverctl/drover/provision/listing"
)

const gatewayCheck = "behind-gateway"

// behindGateway reports hosts that reach others through a gateway. Without VXLAN, the gateway gets
// packets for pods' addresses, and has no routes for them unless it was given some.
//
// A gateway has two sides, and only one is named: a host that is waived, or a new node that is apart from the
// masters, is not held against the others. A member is compared with the masters alone, and only warned of.
func behindGateway(r checkInput) diag.Problems {
	if r.Cluster.Calico.VXLAN() {
		return nil
	}
	waived := func(h inventory.Host) bool {
		_, ok := r.Cluster.Preflight.Waiver(gatewayCheck, h.Name)
		return ok
	}
	beyond := func(s subject, others []inventory.Host) (gateway string, names []string) {
		for _, h := range others {
			if via := hostfacts.Gateway(s.facts.Routes, h.Address); via != "" && h.Name != s.Name && (waived(s.Host) || !waived(h)) {
				gateway, names = cmp.Or(gateway, via), append(names, h.Name)
			}
		}
		return gateway, names
	}
	peers := slices.Clone(r.Cluster.KubeMasters)
	for _, h := range r.Cluster.KubeNodes {
		f, checked := r.Facts[h.Name]
		gateway, _ := beyond(subject{h, f}, r.Cluster.KubeMasters)
		if f.Drover.Member || checked && gateway == "" || r.Others[h.Name].MachineID != "" {
			peers = append(peers, h)
		}
	}
	var all diag.Problems
	for _, s := range r.hosts {
		severity, others := diag.Error, peers
		if s.member() {
			severity, others = diag.Warning, r.Cluster.KubeMasters
		}
		gateway, names := beyond(s, others)
		if _, there := s.ownInterface(); gateway == "" || !there { // without its address, see addressAbsent
			continue
		}
		all = append(all, diag.Problem{
			Host: s.Name, Severity: severity, Measured: "the gateway " + gateway, Wanted: "no gateway between hosts",
			Summary: fmt.Sprintf("it reaches %s through the gateway %s: its pods are cut off unless that routes the pods' network", listing.Short(names, 3), gateway),
			Fix: fmt.Sprintf("put the hosts on one network; or bootstrap with calico { encapsulation = \"vxlan\" }; "+
				"or have the gateway route each host's part of %s to that host, and waive %q for %s: see `drover help networks`",
				r.Cluster.PodCIDR, gatewayCheck, s.Name),
			At: s.Where.At("address").Ptr(),
		})
	}
	return all
}

// bigIPSubnet reports hosts in whose subnet a BIG-IP has no address. Its packets for their pods go to a gateway that has no
// routes for them, unless gatewayCheck is waived. Such hosts must announce nothing, and their pods cannot be members.
func bigIPSubnet(r checkInput) (all diag.Problems) {
	const nodes, more = `write members = "nodes" into the services blocks`, ": see `drover help networks`"
	refused := behindGateway(r)
	for _, f5 := range r.Cluster.BigIPs {
		hasMembers := func(h inventory.Host) bool {
			return f5.Services != nil && f5.Services.Members == inventory.MembersPods && (h.Role == inventory.RoleNode || len(h.Taints) == 0)
		}
		problem := func(h inventory.Host, summary, otherwise string) diag.Problem {
			return diag.Problem{
				Host: h.Name, Measured: "no self IP in its subnet", Wanted: `a self IP there, or members = "nodes"`, Summary: summary, At: f5.Where.At("subnets").Ptr(),
				Fix: fmt.Sprintf("give %s a self IP in this host's subnet, and list all subnets in which it has one as subnets = […] in its block; or %s", f5.Name, otherwise+more),
			}
		}
		for _, h := range r.Cluster.Hosts() { // also those that the run does not change
			if !f5.Near(h.Address) && hasMembers(h) {
				all = append(all, problem(h, f5.Name+" has no address in its subnet, so its pods cannot be members of that BIG-IP's pools", nodes))
			}
		}
		for _, s := range r.hosts {
			_, routed := r.Cluster.Preflight.Waiver(gatewayCheck, s.Name)
			_, there := s.ownInterface()
			gateway := hostfacts.Gateway(s.facts.Routes, f5.PeerAddress)
			if len(f5.Subnets) > 0 || gateway == "" || routed || !there || slices.ContainsFunc(refused, func(p diag.Problem) bool { return p.Host == s.Name }) {
				continue
			}
			otherwise := "list only those that it has now"
			if hasMembers(s.Host) {
				otherwise += ", and " + nodes
			}
			p := problem(s.Host, fmt.Sprintf("it reaches %s through the gateway %s, so that BIG-IP cannot route to its pods", f5.Name, gateway), otherwise)
			p.Severity = s.unlessMember()
			all = append(all, p)
		}
	}
	return all
}
