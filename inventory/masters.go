package inventory

import (
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
)

// This file validates the lists of host names in an inventory: cluster.masters and Calico's route reflectors.

// ReadyToProvision returns a problem if the cluster block does not list its masters. Without the list, a
// missing inventory file would go unnoticed, and drover could create a second cluster from the remaining
// masters. Load does not require the list because drover-lab, which only creates machines, does not need it.
func (c *Cluster) ReadyToProvision() diag.Problems {
	if len(c.Masters) > 0 {
		return nil
	}
	names := make([]string, len(c.KubeMasters))
	for i, h := range c.KubeMasters {
		names[i] = fmt.Sprintf("%q", h.Name)
	}
	line := fmt.Sprintf("masters = [%s]", strings.Join(names, ", "))
	if strings.HasSuffix(c.Where.Block.File, ".json") {
		line = fmt.Sprintf(`"masters": [%s],`, strings.Join(names, ", "))
	}
	ps := diag.Problems{{
		Code: CodeNotPinned, At: c.Where.Block.Ptr(),
		Summary: fmt.Sprintf("cluster %q has no list of its masters", c.Name),
		Detail: "The list protects against a missing inventory file: without it, drover could make a second, smaller\n" +
			"cluster of the masters that are left. drover compares it with the kube_master blocks.",
		Fix: "add this line to the block: " + line,
	}}
	c.Quote(ps)
	return ps
}

// checkPinned checks that the list cluster.masters names exactly the kube_master blocks.
func (d validator) checkPinned(c *Cluster) {
	if len(c.Masters) == 0 {
		return
	}
	var unlisted []string
	for _, h := range c.KubeMasters {
		if !slices.Contains(c.Masters, h.Name) {
			unlisted = append(unlisted, h.Name)
		}
	}
	meant := map[string]bool{} // blocks whose name is misspelt in the list; reported there
	for i, name := range c.Masters {
		at := c.Where.AtElement("masters", i)
		if slices.Index(c.Masters, name) < i {
			d.report(diag.Problem{
				Code: CodeDuplicateName, At: &at,
				Summary: fmt.Sprintf("masters names %q twice", name),
				Fix:     "remove one of the two",
			})
		} else if h, _ := c.Host(name); h.Role != RoleMaster {
			near := nearest(name, unlisted)
			meant[near] = true
			// If part of the inventory could not be read, the block may be there: report only a likely misspelling.
			if near != "" || !d.incomplete {
				d.unknownMaster(c, name, near, at)
			}
		}
	}
	for _, h := range c.KubeMasters {
		if slices.Contains(unlisted, h.Name) && !meant[h.Name] {
			d.report(diag.Problem{
				Code: CodeUnlistedMaster, At: h.Where.At("name").Ptr(),
				Summary: fmt.Sprintf("kube_master %q is not in cluster.masters", h.Name),
				Detail:  fmt.Sprintf("The complete list of masters is at %s.", c.Where.At("masters")),
				Fix:     fmt.Sprintf("add %q to it, or remove this block", h.Name),
			})
		}
	}
}

// unknownMaster reports a name in cluster.masters that has no kube_master block. near is a similar name, or "".
func (d validator) unknownMaster(c *Cluster, name, near string, at diag.Range) {
	p := diag.Problem{
		Code: CodeUnknownMaster, At: &at,
		Summary: fmt.Sprintf("masters names %q, but there is no such kube_master", name),
		Detail:  "drover changes nothing until all masters are there. The file may come later, for example from Puppet.",
		Fix:     fmt.Sprintf("add kube_master %q { … }, wait for its file, or remove it from the list", name),
	}
	if near != "" {
		p.Detail, p.Fix = "", fmt.Sprintf("did you mean %q?", near)
	}
	if h, known := c.Host(name); known {
		p.Detail = fmt.Sprintf("There is a kube_node of that name at %s.", h.Where.At("name"))
		p.Fix = "make it a kube_master, or remove it from the list"
	}
	d.report(p)
}

// checkReflectors checks that the route reflectors fit the topology and are hosts of the inventory.
func (d validator) checkReflectors(c *Cluster) {
	w := c.Calico.Where
	if c.Calico.Topology == TopologyRouteReflectors && len(c.Calico.RouteReflectors) == 0 && !w.Written("route_reflectors") {
		d.report(diag.Problem{
			Code: CodeRouteReflectors, At: w.At("topology").Ptr(),
			Summary: "topology route_reflectors names no route reflectors",
			Fix:     "add " + calicoSpec.mustAttr("route_reflectors").sample(),
		})
	}
	if c.Calico.Topology == TopologyMesh && len(c.Calico.RouteReflectors) > 0 {
		d.report(diag.Problem{
			Code: CodeRouteReflectors, At: w.At("route_reflectors").Ptr(),
			Summary: "a mesh has no route reflectors",
			Fix:     `remove them, or write topology = "route_reflectors"`,
		})
	}
	hosts := Names(c.Hosts())
	for i, name := range c.Calico.RouteReflectors {
		if near := nearest(name, hosts); !slices.Contains(hosts, name) && (near != "" || !d.incomplete) {
			d.report(diag.Problem{
				Code: CodeRouteReflectors, At: w.AtElement("route_reflectors", i).Ptr(),
				Summary: fmt.Sprintf("route_reflectors names %q, but there is no such host", name),
				Fix:     suggest(name, hosts),
			})
		}
	}
}
