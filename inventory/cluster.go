package inventory

import (
	"net/netip"
	"slices"
	"time"

	"github.com/droverctl/drover/inventory/diag"
)

// This file has the types of a loaded inventory. The field Where in each of them holds the positions of the block
// and its attributes in the inventory files, for error messages.

// Cluster is a complete inventory: variables are resolved, for_each blocks are expanded, and defaults are
// filled in. Lists keep the order of the inventory: files by name, each from top to bottom.
//
// The JSON names are the output of `drover inventory show -o json`. They change only together with
// its schema version.
type Cluster struct {
	Where       Where        `json:"-"`
	Name        string       `json:"name"`
	Kubernetes  string       `json:"kubernetes"` // version
	Masters     []string     `json:"masters"`    // names of all masters, to detect a missing file
	PodCIDR     netip.Prefix `json:"pod_cidr"`
	ServiceCIDR netip.Prefix `json:"service_cidr"`
	API         API          `json:"api"`
	SSH         SSH          `json:"ssh"`
	Artifacts   Artifacts    `json:"artifacts"`
	// Registries are the registry blocks as they are written. See Registry.
	Registries []Registry `json:"registries,omitempty"`
	OIDC       []OIDC     `json:"oidc,omitempty"`
	// CertificateLifetime is how long new certificates on the hosts last, except those of the CAs.
	CertificateLifetime Seconds `json:"certificate_lifetime_seconds"`
	// CAFingerprint is that of the cluster's CA, in the form of ParseFingerprint, or "". It tells whose a backup is.
	CAFingerprint string `json:"ca_fingerprint,omitempty"`
	// ExposeMetrics are the networks that drover's controller serves its metrics to, besides loopback.
	ExposeMetrics []netip.Prefix `json:"expose_metrics"`
	// TimeoutFactor multiplies the time limits of a run, for slow machines.
	TimeoutFactor int `json:"timeout_factor,omitzero"`

	Etcd              Etcd       `json:"etcd"`
	Containerd        Containerd `json:"containerd"`
	Runc              Component  `json:"runc"`
	CNI               Component  `json:"cni"`
	Pause             Component  `json:"pause"`
	Kubelet           Kubelet    `json:"kubelet"` // default for all hosts
	KubeProxy         KubeProxy  `json:"kube_proxy"`
	APIServer         Program    `json:"apiserver"`
	ControllerManager Program    `json:"controller_manager"`
	Scheduler         Program    `json:"scheduler"`
	CoreDNS           CoreDNS    `json:"coredns"`
	Calico            Calico     `json:"calico"`

	Capacity    Capacity    `json:"capacity"`
	Preflight   Preflight   `json:"preflight"`
	Protections Protections `json:"protections,omitzero"`
	Packages    Packages    `json:"packages"`
	PuppetDB    PuppetDB    `json:"puppetdb,omitzero"`
	Puppet      Puppet      `json:"puppet"`
	BigIPs      []BigIP     `json:"bigips"`
	Namespaces  []Namespace `json:"namespaces,omitempty"`
	KubeMasters []Host      `json:"kube_masters"`
	KubeNodes   []Host      `json:"kube_nodes"`

	sources sources       // the lines of the inventory files; see Quote
	assumed diag.Problems // see Assumed
}

// The limits of Cluster.CertificateLifetime. The longest is the default. The shortest leaves time to renew a
// certificate, and then the five minutes that Kubernetes' programs take to read it.
const (
	MinCertificateLifetime Seconds = 12 * 60
	MaxCertificateLifetime Seconds = 365 * 24 * 60 * 60
)

// API is how clients reach the API servers.
type API struct {
	Where    Where  `json:"-"`
	Endpoint string `json:"endpoint,omitempty"` // host:port; empty: a load balancer on every host
	Port     int    `json:"port"`               // on which the API servers listen
}

// BigIP is an F5 BIG-IP with which the cluster exchanges routes.
type BigIP struct {
	Where       Where      `json:"-"`
	Name        string     `json:"name"`
	PeerAddress netip.Addr `json:"peer_address"`
	ASNumber    uint32     `json:"as_number"` // default: the cluster's own (iBGP)
	Password    Secret     `json:"password,omitzero"`
	// NoPassword removes the password from the BGP sessions. If neither it nor Password is set, an existing
	// password stays.
	NoPassword bool   `json:"no_password,omitempty"`
	Manage     Manage `json:"manage"`
	// Wait is how long apply waits for the BGP sessions of a manually configured BIG-IP.
	Wait      Seconds        `json:"wait_seconds,omitempty"`
	Accept    []netip.Prefix `json:"accept,omitempty"`     // routes that nodes accept from it
	MaxPeers  int            `json:"max_peers,omitempty"`  // maximum number of BGP sessions; 0: unknown
	MaxRoutes int            `json:"max_routes,omitempty"` // 0: unknown
	SSH       SSH            `json:"ssh"`                  // with the defaults of the inventory
	// Services is nil if the BIG-IP has no virtual servers for the cluster.
	Services *Services `json:"services,omitempty"`
	// Subnets are those of the hosts in which it has a self IP. Without any, all hosts count as near.
	Subnets []netip.Prefix `json:"subnets,omitempty"`
}

// Near reports whether a host with this address has a BGP session with the BIG-IP.
func (b BigIP) Near(host netip.Addr) bool {
	return len(b.Subnets) == 0 || slices.ContainsFunc(b.Subnets, func(p netip.Prefix) bool { return p.Contains(host) })
}

// Manage says how BGP on a BIG-IP is configured.
type Manage string

// ManageManual prints the configuration and waits for the sessions. ManageSSH configures the BIG-IP
// over SSH.
const (
	ManageManual Manage = "manual"
	ManageSSH    Manage = "ssh"
)

// Seconds is a duration in whole seconds.
type Seconds int64

// Duration converts s to a time.Duration.
func (s Seconds) Duration() time.Duration { return time.Duration(s) * time.Second }

// Capacity is the inventory's `capacity` block: what the cluster must be able to run.
type Capacity struct {
	Where   Where  `json:"-"`
	Profile string `json:"profile"` // how large masters should be for the number of nodes: lean, standard or large
	// Tolerate is how many failure domains may be lost at once. Where.Written says whether the inventory sets it.
	Tolerate int `json:"tolerate"`
	// Reservation is the model by which kubelets reserve CPU and memory for the system. With "" and
	// "none" only the settings of the kubelet count.
	Reservation string     `json:"reservation,omitempty"`
	Workloads   []Workload `json:"workloads,omitempty"`
	// Thresholds override the default limits of checks. Waivers keep a failed check from blocking changes.
	Thresholds []Threshold `json:"thresholds,omitempty"`
	Waivers    []Waiver    `json:"waivers,omitempty"`
}

// Reserves reports whether a reservation model is set.
func (c Capacity) Reserves() bool { return c.Reservation != "" && c.Reservation != "none" }

// Workload is a number of equal pods that must fit into the cluster.
type Workload struct {
	Where    Where    `json:"-"`
	Name     string   `json:"name"`
	Replicas int      `json:"replicas"`
	CPU      MilliCPU `json:"cpu_milli"`
	Memory   Bytes    `json:"memory_bytes"`
}

// MilliCPU is CPU time in thousandths of a core. Bytes is an amount of memory.
type (
	MilliCPU int64
	Bytes    int64
)

// Role is the role of a host in the cluster. Its value is the name of the block.
type Role string

// The roles of a host.
const (
	RoleMaster Role = "kube_master"
	RoleNode   Role = "kube_node"
)

// Host is a machine of the cluster: a kube_master or a kube_node.
type Host struct {
	Where         Where             `json:"-"`
	Role          Role              `json:"role"`
	Name          string            `json:"name"`
	Address       netip.Addr        `json:"address"`
	FailureDomain string            `json:"failure_domain,omitempty"`
	Certname      string            `json:"certname,omitempty"` // name in Puppet
	Labels        map[string]string `json:"labels,omitempty"`
	Taints        []Taint           `json:"taints,omitempty"` // default of a master: the control plane taint
	SSH           SSH               `json:"ssh"`              // the cluster's settings, overridden by the host's
	Kubelet       Kubelet           `json:"kubelet"`          // likewise
	// Containerd and KubeProxy are nil unless the host has such a block. See Cluster.ContainerdOf and KubeProxyOf.
	Containerd *HostContainerd `json:"containerd,omitempty"`
	KubeProxy  *KubeProxy      `json:"kube_proxy,omitempty"`
}

// Taint keeps pods that do not tolerate it off a host.
type Taint struct {
	Key    string `json:"key"`
	Value  string `json:"value,omitempty"`
	Effect string `json:"effect"`
}

// String formats the taint as kubectl does.
func (t Taint) String() string {
	if t.Value == "" {
		return t.Key + ":" + t.Effect
	}
	return t.Key + "=" + t.Value + ":" + t.Effect
}

// Hosts returns all machines: masters first, then nodes.
func (c *Cluster) Hosts() []Host {
	return append(append(make([]Host, 0, len(c.KubeMasters)+len(c.KubeNodes)), c.KubeMasters...), c.KubeNodes...)
}

// Names returns the names of hosts.
func Names(hosts []Host) []string {
	names := make([]string, len(hosts))
	for i, h := range hosts {
		names[i] = h.Name
	}
	return names
}

// DNSAddress returns the address of the cluster's DNS Service: the tenth of the service network, as with kubeadm.
func (c *Cluster) DNSAddress() netip.Addr {
	a := c.ServiceCIDR.Masked().Addr()
	for range 10 {
		a = a.Next()
	}
	return a
}

// Host returns the host with this name.
func (c *Cluster) Host(name string) (Host, bool) {
	return c.first(func(h *Host) bool { return h.Name == name })
}

// HostAt returns the host with this address.
func (c *Cluster) HostAt(address netip.Addr) (Host, bool) {
	return c.first(func(h *Host) bool { return h.Address == address })
}

func (c *Cluster) first(is func(*Host) bool) (Host, bool) {
	for _, hosts := range [][]Host{c.KubeMasters, c.KubeNodes} {
		for i := range hosts { // by index, because a Host is large
			if is(&hosts[i]) {
				return hosts[i], true
			}
		}
	}
	return Host{}, false
}

// BigIP returns the BIG-IP with this name.
func (c *Cluster) BigIP(name string) (BigIP, bool) {
	for _, b := range c.BigIPs {
		if b.Name == name {
			return b, true
		}
	}
	return BigIP{}, false
}

// Without returns a copy of the cluster without the hosts that drop selects. The copy has its own
// KubeMasters and KubeNodes. Other settings that name a host, such as Masters, stay as they are.
func (c *Cluster) Without(drop func(Host) bool) *Cluster {
	out := *c
	out.KubeMasters = slices.DeleteFunc(slices.Clone(c.KubeMasters), drop)
	out.KubeNodes = slices.DeleteFunc(slices.Clone(c.KubeNodes), drop)
	return &out
}

// Assumed returns the problems that were found by assuming drover's default version for components whose
// version the inventory omits, and the flags that only an earlier version has. They apply to a new cluster, but not necessarily to an existing one, which
// keeps its installed versions.
func (c *Cluster) Assumed() diag.Problems {
	c.sources.quote(c.assumed)
	return c.assumed
}

// Quote adds the source lines to problems that were found after loading. Lines that contain a
// secret are left out.
func (c *Cluster) Quote(ps diag.Problems) { c.sources.quote(ps) }
