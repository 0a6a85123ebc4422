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

// behindGateway reports hosts that reach others through a gateway. Calico does not encapsulate, so the gateway gets
// packets for pods' addresses, and has no routes for them unless it was given some.
//
// A gateway has two sides, and only one is named: a host that is waived, or a new node that is apart from the
// masters, is not held against the others. A member is compared with the masters alone, and only warned of.
func behindGateway(r checkInput) diag.Problems {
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
			Fix: fmt.Sprintf("put the hosts on one network; or have the gateway route each host's part of %s to that host, and waive %q for %s: see `drover help nodes`",
				r.Cluster.PodCIDR, gatewayCheck, s.Name),
			At: s.Where.At("address").Ptr(),
		})
	}
	return all
}
