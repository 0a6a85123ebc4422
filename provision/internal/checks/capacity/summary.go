package capacity

import (
	"maps"
	"slices"

	"github.com/droverctl/drover/inventory"
)

// Summary has the resources and the usage of a cluster. The JSON names are those of `drover capacity -o
// json`; they change only together with its schema version.
type Summary struct {
	Masters  int      `json:"masters"`
	Nodes    int      `json:"nodes"`
	Profile  string   `json:"profile"`  // sizing table for masters: lean, standard or large
	Tolerate int      `json:"tolerate"` // failure domains that may be lost
	Domains  []Domain `json:"failure_domains"`

	Addresses Addresses `json:"addresses"`
	Mesh      int       `json:"mesh_sessions"` // BGP sessions between hosts; 0 without a full mesh
	BigIPs    []Peering `json:"bigips"`
	// BigIPAddresses has an entry for each BIG-IP with a services block. Summarize sets only the totals.
	BigIPAddresses []BigIPAddresses `json:"bigip_addresses,omitempty"`

	Pods     int  `json:"declared_pods"` // replicas of the workloads that the inventory declares
	Declared Room `json:"declared"`      // requests of the declared workloads
	// Allocatable is the sum over the untainted hosts whose size is known, minus DaemonSet requests. It is nil
	// if the hosts were not queried.
	Allocatable *Room `json:"allocatable,omitempty"`
	// Running is the sum of the requests of all pods, without DaemonSets; nil if the API was not read.
	Running *Room `json:"running,omitempty"`

	// The simulated scheduling of the inventory's workloads and of the running pods; nil if the hosts were not
	// queried.
	DeclaredFit *FitSummary `json:"declared_fit,omitempty"`
	RunningFit  *FitSummary `json:"running_fit,omitempty"`
}

// FitSummary summarizes a simulation of scheduling pods onto the hosts.
type FitSummary struct {
	Pods   int  `json:"pods"`   // to place, without DaemonSets
	Placed int  `json:"placed"` // how many fit regardless of scheduling order
	Exact  bool `json:"exact"`  // Placed is exact, not a lower bound
	// Without lists the failure domains whose loss would be worst, and Left is the number of pods that still
	// fit without them. Tried is true if every tolerated combination of lost domains was simulated.
	Without []string `json:"without"`
	Left    int      `json:"left"`
	Tried   bool     `json:"tried"`
	// Unseen counts the hosts without known facts. No pods were placed on them.
	Unseen int `json:"unseen,omitempty"`
	// Workloads are all declared workloads, or the running ones with pods that do not fit.
	Workloads []WorkloadFit `json:"workloads"`
}

// WorkloadFit is the placement of one workload.
type WorkloadFit struct {
	Name   string `json:"name"`
	Pods   int    `json:"pods"`
	Placed int    `json:"placed"`        // in the worst order that was found
	More   int    `json:"more"`          // how many more would fit if no other workload grows
	Why    string `json:"why,omitempty"` // why some pods do not fit
}

// summary converts a scheduling simulation for output. Unless all is set, it lists only the workloads with pods
// that do not fit.
func (f *Fit) summary(all bool) *FitSummary {
	if f == nil {
		return nil
	}
	s := &FitSummary{
		Pods: f.All.Wanted, Placed: f.All.Placed, Exact: f.All.Exact, Without: append([]string{}, f.Loss.Domains...),
		Left: f.Loss.Result.Placed, Tried: f.Loss.All, Unseen: f.unseen, Workloads: []WorkloadFit{},
	}
	for i, o := range f.All.Workloads {
		if !o.DaemonSet && (all || o.Missing > 0) {
			s.Workloads = append(s.Workloads, WorkloadFit{o.Workload, o.Placed + o.Missing, o.Placed, f.More[i], o.Why})
		}
	}
	return s
}

// Domain is a failure domain: hosts that may fail together.
type Domain struct {
	Name        string `json:"name"` // empty for hosts without a failure domain
	Masters     int    `json:"masters"`
	Nodes       int    `json:"nodes"`
	Allocatable *Room  `json:"allocatable,omitempty"`
	// Running is the sum of the requests on these hosts, without DaemonSets; nil if the API was not read.
	Running *Room `json:"running,omitempty"`
}

// Addresses describes the pod and service networks.
type Addresses struct {
	PodCIDR     string `json:"pod_cidr"`
	Pods        int64  `json:"pod_addresses"`
	BlockSize   int    `json:"block_size"`    // prefix length of the address blocks that Calico gives to hosts
	Blocks      int64  `json:"blocks"`        // number of such blocks in PodCIDR
	BlocksUsed  int64  `json:"blocks_needed"` // with all hosts at max_pods
	ServiceCIDR string `json:"service_cidr"`
	Services    int64  `json:"service_addresses"`
}

// Peering counts the BGP sessions and routes of a BIG-IP.
type Peering struct {
	Name      string `json:"name"`
	Sessions  int    `json:"sessions"`
	MaxPeers  int    `json:"max_peers,omitempty"` // the limit given in the inventory; 0 if there is none
	Routes    int64  `json:"routes"`
	MaxRoutes int    `json:"max_routes,omitempty"`
}

// Room is CPU and memory.
type Room struct {
	CPU    inventory.MilliCPU `json:"cpu_milli"`
	Memory inventory.Bytes    `json:"memory_bytes"`
	Hosts  int                `json:"hosts,omitempty"` // number of hosts in the sum
}

func (a Amount) room(hosts int) *Room { return &Room{a.CPU, a.Memory, hosts} }

// Summarize computes the summary of a cluster.
func Summarize(in Inputs, fits Fits) Summary {
	c := in.Cluster
	s := Summary{
		Masters: len(c.KubeMasters), Nodes: len(c.KubeNodes), Profile: c.Capacity.Profile, Tolerate: c.Capacity.Tolerate,
		Addresses: Addresses{
			PodCIDR: c.PodCIDR.String(), Pods: int64(1) << (32 - c.PodCIDR.Bits()), BlockSize: c.Calico.BlockSize,
			Blocks: int64(1) << (c.Calico.BlockSize - c.PodCIDR.Bits()), BlocksUsed: allBlocks(c),
			ServiceCIDR: c.ServiceCIDR.String(), Services: int64(1) << (32 - c.ServiceCIDR.Bits()),
		},
		BigIPs: []Peering{}, Pods: replicas(c),
	}
	if n := len(c.Hosts()); c.Calico.Topology == inventory.TopologyMesh {
		s.Mesh = n * (n - 1) / 2
	}
	for _, f5 := range c.BigIPs {
		// One session per host; one route per pod address block, and one for the service network.
		s.BigIPs = append(s.BigIPs, Peering{f5.Name, len(c.Hosts()), f5.MaxPeers, allBlocks(c) + 1, f5.MaxRoutes})
	}
	for _, f5 := range c.ServingBigIPs() {
		a := BigIPAddresses{Name: f5.Name}
		for _, r := range f5.Services.Addresses {
			a.Total += r.Size()
		}
		s.BigIPAddresses = append(s.BigIPAddresses, a)
	}
	s.Declared = *in.declaredRequests().room(0)
	if in.Running != nil {
		s.Running = in.Running.room(0)
	}
	// Hosts whose kubelet sends no heartbeats are treated as tainted, so they add no capacity.
	s.Domains, s.Allocatable = in.taintUnreachable().domains()
	s.DeclaredFit, s.RunningFit = fits.Declared.summary(true), fits.Running.summary(false)
	return s
}

// domains returns the failure domains, sorted by name, and their total allocatable resources.
func (in Inputs) domains() ([]Domain, *Room) {
	by := map[string]*Domain{}
	var sum Amount
	hosts := 0
	for _, h := range in.Cluster.Hosts() {
		d := by[h.FailureDomain]
		if d == nil {
			d = &Domain{Name: h.FailureDomain}
			by[h.FailureDomain] = d
		}
		if h.Role == inventory.RoleMaster {
			d.Masters++
		} else {
			d.Nodes++
		}
		if isTainted(h) || len(in.known([]inventory.Host{h})) == 0 {
			continue
		}
		_, left := in.allocatable(h)
		if d.Allocatable == nil {
			d.Allocatable = &Room{}
		}
		d.Allocatable = Amount{d.Allocatable.CPU, d.Allocatable.Memory}.plus(left).room(d.Allocatable.Hosts + 1)
		sum, hosts = sum.plus(left), hosts+1
		if in.RunningOn == nil {
			continue
		}
		if d.Running == nil {
			d.Running = &Room{}
		}
		d.Running = Amount{d.Running.CPU, d.Running.Memory}.plus(in.RunningOn[h.Name]).room(0)
	}
	out := []Domain{}
	for _, name := range slices.Sorted(maps.Keys(by)) {
		out = append(out, *by[name])
	}
	if hosts == 0 {
		return out, nil
	}
	return out, sum.room(hosts)
}
