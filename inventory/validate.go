package inventory

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/droverctl/drover/inventory/diag"
)

// validator checks the decoded cluster as a whole, and reports to its decoder.
type validator struct{ *decoder }

// validate runs the checks that involve more than one block. Invalid values have already been reported and set
// to zero, so they are skipped.
func (d validator) validate() {
	c := d.cluster
	d.checkNames(c)
	d.checkAddresses(c)
	d.checkCertnames(c)
	d.checkNetworks(c)
	d.checkServices(c)
	d.checkNamespaces(c)
	d.checkRegistries(c)
	d.checkOIDC(c)
	d.checkDNS(c)
	d.checkSubnets(c)
	d.checkBlockSize(c)
	d.checkPinned(c) // cluster.masters against the kube_master blocks
	d.checkReflectors(c)
	d.checkWaivers(c.Preflight.Waivers, PreflightChecks, c.machineNames())
	d.checkWaivers(c.Capacity.Waivers, capacityIDs(), c.capacityNames())
	d.checkThresholds(c.Capacity.Thresholds)
	if !d.incomplete { // all of the inventory could be read
		d.checkPresent(c)
	}
}

// machine is a host or a BIG-IP.
type machine struct {
	kind, name string
	where      Where
	address    netip.Addr
	attr       string // name of the attribute with the address
}

func (c *Cluster) machines() []machine {
	var all []machine
	for _, h := range c.Hosts() {
		all = append(all, machine{string(h.Role), h.Name, h.Where, h.Address, "address"})
	}
	for _, f5 := range c.BigIPs {
		all = append(all, machine{"bigip", f5.Name, f5.Where, f5.PeerAddress, "peer_address"})
	}
	// Sort by position, so that "the first one" in messages is the first for a reader as well.
	slices.SortStableFunc(all, func(a, b machine) int { return diag.Compare(a.where.Block, b.where.Block) })
	return all
}

// checkNames reports hosts and BIG-IPs that share a name.
func (d validator) checkNames(c *Cluster) {
	first := map[string]diag.Range{}
	for _, p := range c.machines() {
		d.unique(first, p.kind, p.name, p.where)
	}
}

// unique reports a duplicate name. first has the position of each name seen so far; a new name is added to it.
func (d *decoder) unique(first map[string]diag.Range, kind, name string, w Where) {
	if name == "" { // an invalid name is reported elsewhere
		return
	}
	at := w.At("name")
	before, taken := first[name]
	if !taken {
		first[name] = at
		return
	}
	p := diag.Problem{
		Code: CodeDuplicateName, At: &at,
		Summary: fmt.Sprintf("%s %q has a name that is taken", kind, name),
		Detail:  fmt.Sprintf("The first one is at %s.", before),
		Fix:     "rename or remove one of the two",
	}
	if at == before {
		p.Detail = "Two rows of for_each have it."
		p.Fix = `make it differ by row: name = "NAME-${each.key}"`
	}
	d.report(p)
}

// checkAddresses reports hosts and BIG-IPs that share an address.
func (d validator) checkAddresses(c *Cluster) {
	first := map[netip.Addr]machine{}
	for _, p := range c.machines() {
		if !p.address.IsValid() {
			continue
		}
		before, taken := first[p.address]
		if !taken {
			first[p.address] = p
			continue
		}
		d.report(diag.Problem{
			Code: CodeDuplicateAddress, At: p.where.At(p.attr).Ptr(),
			Summary: fmt.Sprintf("%s %q has an address that is taken: %s", p.kind, p.name, p.address),
			Detail:  fmt.Sprintf("%s %q has it at %s.", before.kind, before.name, before.where.At(before.attr)),
			Fix:     "give each machine an address of its own",
		})
	}
}

// checkNetworks reports pod and service networks that overlap each other or contain a machine's address. An overlap
// would make some addresses unreachable.
func (d validator) checkNetworks(c *Cluster) {
	if c.PodCIDR.IsValid() && c.ServiceCIDR.IsValid() && c.PodCIDR.Overlaps(c.ServiceCIDR) {
		attr, other := "service_cidr", "pod_cidr"
		if !c.Where.Written(attr) {
			attr, other = other, attr
		}
		d.report(diag.Problem{
			Code: CodeCIDROverlap, At: c.Where.At(attr).Ptr(),
			Summary: fmt.Sprintf("pod_cidr %s and service_cidr %s overlap", c.PodCIDR, c.ServiceCIDR),
			Detail:  c.origin(other),
			Fix:     "choose two networks that do not overlap",
		})
	}
	for _, p := range c.machines() {
		d.checkOutside(c, p, "pod_cidr", c.PodCIDR)
		d.checkOutside(c, p, "service_cidr", c.ServiceCIDR)
	}
}

func (d validator) checkOutside(c *Cluster, p machine, attr string, network netip.Prefix) {
	if !network.IsValid() || !p.address.IsValid() || !network.Contains(p.address) {
		return
	}
	d.report(diag.Problem{
		Code: CodeAddressInCIDR, At: p.where.At(p.attr).Ptr(),
		Summary: fmt.Sprintf("%s %q has the address %s, which is inside %s %s", p.kind, p.name, p.address, attr, network),
		Detail:  c.origin(attr),
		Fix:     fmt.Sprintf("choose a %s that contains no machine", attr),
	})
}

// origin returns a sentence that says where a network of the cluster is set.
func (c *Cluster) origin(attr string) string {
	if !c.Where.Written(attr) {
		return attr + " has its default value."
	}
	return fmt.Sprintf("%s is set at %s.", attr, c.Where.At(attr))
}

// checkBlockSize reports a Calico address block, the part of the pod network that a node takes at a time, that is
// larger than the pod network.
func (d validator) checkBlockSize(c *Cluster) {
	size := c.Calico.BlockSize
	if size == 0 || !c.PodCIDR.IsValid() || size >= c.PodCIDR.Bits() {
		return
	}
	w, attr := c.Calico.Where, "block_size"
	if !w.Written(attr) {
		w, attr = c.Where, "pod_cidr"
	}
	d.report(diag.Problem{
		Code: CodeBlockSizeTooBig, At: w.At(attr).Ptr(),
		Summary: fmt.Sprintf("a node's block, /%d, is larger than pod_cidr %s", size, c.PodCIDR),
		Detail:  c.origin("pod_cidr"),
		Fix:     fmt.Sprintf("use a block_size above %d, or a larger pod_cidr", c.PodCIDR.Bits()),
	})
}

// checkSubnets reports a BIG-IP that has neither a session nor Services, and pods' addresses that would cross a router to a host.
func (d validator) checkSubnets(c *Cluster) {
	hosts := c.Hosts()
	for _, f5 := range c.BigIPs {
		if len(hosts) > 0 && !d.incomplete && f5.Services == nil && !slices.ContainsFunc(hosts, func(h Host) bool { return f5.Near(h.Address) || !h.Address.IsValid() }) {
			d.report(diag.Problem{
				Code: CodeSubnets, At: f5.Where.At("subnets").Ptr(),
				Summary: fmt.Sprintf("no host is in the subnets of bigip %q", f5.Name), Fix: "write the hosts' subnets in which it has a self IP",
			})
		}
	}
	for i, network := range c.Calico.KeepSource {
		if j := slices.IndexFunc(hosts, func(h Host) bool { return network.Contains(h.Address) }); j >= 0 && c.Calico.VXLAN() {
			d.report(diag.Problem{
				Code: CodeSubnets, At: c.Calico.Where.AtElement("keep_source", i).Ptr(),
				Summary: fmt.Sprintf("keep_source %s contains the host %s", network, hosts[j].Name),
				Detail:  "With VXLAN, a pod's packets to a host are not encapsulated, and the answers are. Firewalls drop such connections, also those to the API.",
				Fix:     "name networks without the cluster's hosts",
			})
		}
	}
}

// checkPresent reports missing blocks that every inventory needs. Call it only if all files could
// be read.
func (d validator) checkPresent(c *Cluster) {
	at := c.Where.Block
	if _, ok := d.seen[clusterSpec.kind]; !ok {
		d.report(diag.Problem{
			Code: CodeNoCluster, At: at.Ptr(),
			Summary: "the inventory has no cluster block", Fix: `add cluster "NAME" { … }`,
		})
	}
	if len(c.KubeMasters) == 0 {
		d.report(diag.Problem{
			Code: CodeNoMasters, At: at.Ptr(),
			Summary: "the inventory has no kube_master", Fix: `add kube_master "NAME" { address = "10.90.0.11" }`,
		})
	}
}
