package capacity

import (
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/checks/placement"
)

// HostFacts are the facts about a host that the capacity checks of tier 1 use: those that need more than the
// inventory, but no measurements. Zero values are unknown and are not checked.
type HostFacts struct {
	CPUs   int
	Memory int64 // in bytes
	// Surveyed means that Swap, MTU, Conntrack and Disks were collected from the host.
	Surveyed  bool
	Swap      int64 // bytes of enabled swap
	MTU       int   // of the interface that has the host's address; 0: none has it
	Conntrack int64 // nf_conntrack_max; 0 if unknown
	Disks     []Disk
	// Allocatable is what the host's Node object reports, or nil if the host has none.
	Allocatable *Amount
	// Node is the host's Node object, or nil. Only its labels, taints and cordon are used.
	Node *placement.Node
	// Fixed are the requests of its static and terminating pods, which are not recreated elsewhere.
	Fixed placement.Resources
	// Reckoned is set for a host whose kubelet a run reconfigures, to compare the allocatable resources before the
	// run (AsIs) with those after it (AsWritten).
	Reckoned Reckoning
	// Huge is the memory in huge pages, in bytes. It is not allocatable, in addition to the reservations.
	Huge int64
	// NoRoom means that no pod can be scheduled there: its kubelet sends no heartbeats, or it is new and not verified.
	NoRoom bool
}

// Reckoning selects how the allocatable resources of a host are computed.
type Reckoning int

// AsIs uses the allocatable resources that the Node reports. AsWritten computes them from the inventory's
// reservations. AsKnown acts as AsWritten if the inventory reserves resources, and otherwise as AsIs.
const (
	AsKnown Reckoning = iota
	AsIs
	AsWritten
)

// Disk is the file system that a path is on.
type Disk struct {
	Path, Mount, Source string
	Size, Free          int64 // bytes
	Inodes, InodesFree  int64 // 0: it has no such limit
}

// Amount is requested or allocatable CPU and memory.
type Amount struct {
	CPU    inventory.MilliCPU
	Memory inventory.Bytes
}

// maxAmount caps sums of requests to avoid an overflow. It is more than any cluster has.
const maxAmount = 1 << 61

func (a Amount) plus(b Amount) Amount {
	return Amount{min(a.CPU+b.CPU, maxAmount), min(a.Memory+b.Memory, maxAmount)}
}

func (a Amount) minus(b Amount) Amount { return Amount{a.CPU - b.CPU, a.Memory - b.Memory} }

// times multiplies an amount by n.
func (a Amount) times(n int) Amount {
	of := func(each int64) int64 {
		if n > 0 && each > maxAmount/int64(n) {
			return maxAmount
		}
		return each * int64(n)
	}
	return Amount{inventory.MilliCPU(of(int64(a.CPU))), inventory.Bytes(of(int64(a.Memory)))}
}

// holds reports whether b is no more than a.
func (a Amount) holds(b Amount) bool { return a.CPU >= b.CPU && a.Memory >= b.Memory }

// Inputs are the inputs of the tier 1 checks: the inventory, facts about its hosts, and the running pods.
type Inputs struct {
	Cluster *inventory.Cluster
	Hosts   map[string]HostFacts // by name; those that were not asked are missing
	// Unreachable names the hosts whose facts could not be gathered.
	Unreachable []string
	// Lost are the failure domains, such as racks, that a what-if report assumes to be down.
	Lost []string
	// Running is the sum of the requests of all pods, without DaemonSets. It is nil if there is no cluster
	// or its API did not answer.
	Running *Amount
	// Pods are the running pods by controller, including DaemonSets.
	Pods []placement.Workload
	// RunningOn is Running by host; nil if Running is nil.
	RunningOn map[string]Amount
	// HeldOn has the requests of all pods by host, including DaemonSets; nil if Running is nil.
	HeldOn map[string]Amount
}

// known returns the hosts with known facts.
func (in Inputs) known(hosts []inventory.Host) []inventory.Host {
	var out []inventory.Host
	for _, h := range hosts {
		if f, ok := in.Hosts[h.Name]; ok && (f.CPUs > 0 && f.Memory > 0 || f.Allocatable != nil) {
			out = append(out, h)
		}
	}
	return out
}

// taintUnreachable returns the inputs with a taint on the hosts with NoRoom. They remain members.
func (in Inputs) taintUnreachable() Inputs {
	silent := func(h inventory.Host) bool { return in.Hosts[h.Name].NoRoom }
	if !slices.ContainsFunc(in.Cluster.Hosts(), silent) {
		return in
	}
	c := *in.Cluster
	taint(&c, silent)
	in.Cluster = &c
	return in
}

// taint adds the taint that Kubernetes sets on unreachable nodes.
func taint(c *inventory.Cluster, down func(inventory.Host) bool) {
	for _, hosts := range []*[]inventory.Host{&c.KubeMasters, &c.KubeNodes} {
		*hosts = slices.Clone(*hosts)
		for i := range *hosts {
			if h := &(*hosts)[i]; down(*h) {
				h.Taints = append(slices.Clip(h.Taints), inventory.Taint{Key: "node.kubernetes.io/unreachable", Effect: "NoExecute"})
			}
		}
	}
}
