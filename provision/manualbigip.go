package provision

import (
	"errors"
	"fmt"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/core/assess"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/plan/report"
)

// manualBigIPs returns the commands that the operator must enter on BIG-IPs whose BGP configuration drover does not
// manage. If the run covers only some hosts, the others are assumed to have established BGP sessions, so that no
// suggested command resets one.
func manualBigIPs(found assess.Result, p plan.Plan, run []report.Outcome) []plan.ByHand {
	if len(found.Selection.Targets) == 0 {
		return nil
	}
	all := desired.ByHand(found.Cluster, p, run)
	if !found.Selection.Partial(found.Cluster) {
		return all
	}
	var others []string
	for _, h := range found.Cluster.Hosts() {
		if !found.Selection.Targets[h.Name] {
			others = append(others, h.Name)
		}
	}
	// With no session up, the commands are the BIG-IP's whole BGP configuration, which would reset the sessions of
	// the other hosts. Replace them with commands that only add the missing neighbors.
	for i, one := range all {
		if f5, known := found.Cluster.BigIP(one.BigIP); known && len(one.Up) == 0 {
			all[i].Enter = append([]string{}, bgp.ByHand(bgp.New(found.Cluster, f5), others, one.Missing)...)
		}
	}
	return all
}

// RenderBGP returns a BIG-IP's side of the BGP peering as configuration for ZebOS, the BIG-IP's routing suite.
// The session password is included only if reveal is set.
func RenderBGP(c *inventory.Cluster, bigip string, reveal bool) ([]string, error) {
	var names []string
	for _, b := range c.BigIPs {
		if b.Name == bigip {
			p := bgp.New(c, b)
			p.Reveal = reveal
			return bgp.Render(p), nil
		}
		names = append(names, b.Name)
	}
	if len(names) == 0 {
		return nil, errors.New("the inventory has no bigip")
	}
	return nil, fmt.Errorf("the inventory has no bigip %q: it has %s", bigip, strings.Join(names, ", "))
}
