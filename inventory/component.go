package inventory

import (
	"maps"
	"net/netip"
	"slices"
)

// This file has the inventory's settings for SSH, for downloads and for the programs on the hosts. The field Where
// in each type holds the positions of the block and its attributes in the inventory files, for error messages.

// SSH is how drover connects to a host. Empty fields are taken from ssh_config, then from ssh's
// defaults, so that drover connects as `ssh HOST` does.
type SSH struct {
	Where          Where  `json:"-"`
	Address        string `json:"address,omitempty"` // management address; BIG-IPs only
	User           string `json:"user,omitempty"`
	Become         Become `json:"become"`
	BecomePassword Secret `json:"become_password,omitzero"` // for sudo
	KnownHosts     string `json:"known_hosts,omitempty"`
	HostKey        string `json:"host_key,omitempty"` // as in known_hosts: type and key
	ConfigFile     string `json:"config_file,omitempty"`
	IdentityFile   string `json:"identity_file,omitempty"`
	Port           int    `json:"port,omitempty"`
	Jump           string `json:"jump,omitempty"` // [user@]host[:port]
}

// Become is how drover gets root privileges on a host.
type Become string

// The values of Become. With BecomeNone the SSH user is root.
const (
	BecomeNone Become = "none"
	BecomeSudo Become = "sudo"
)

// Artifacts is where programs and images come from.
type Artifacts struct {
	Where        Where  `json:"-"`
	Mirror       string `json:"mirror,omitempty"`   // URL; serves https://HOST/PATH as MIRROR/HOST/PATH; empty: upstream
	Registry     string `json:"registry,omitempty"` // host[:port][/path], replaces PublicRegistries; empty: upstream
	RegistryHTTP bool   `json:"registry_http"`      // use plain HTTP
	Lock         string `json:"lock"`               // optional file of download digests, beyond the built-in ones
	Pull         Pull   `json:"pull"`
	FanOut       bool   `json:"fan_out"` // hosts download programs from each other
	FanOutPort   int    `json:"fan_out_port"`
	// Bundle is a file with all releases and images. If it is set, the cluster's own come from nowhere else.
	Bundle string `json:"bundle,omitempty"`

	// See MirrorAccess.
	MirrorUser     string `json:"mirror_user,omitempty"`
	MirrorPassword Secret `json:"mirror_password,omitzero"`
	MirrorToken    Secret `json:"mirror_token,omitzero"`
	MirrorCA       string `json:"mirror_ca,omitempty"`
}

// MirrorAccess returns the login and the CA of the mirror.
func (a Artifacts) MirrorAccess() Access {
	return Access{User: a.MirrorUser, Password: a.MirrorPassword, Token: a.MirrorToken, CA: a.MirrorCA}
}

// Sent reports whether drover sends the releases to the hosts. Otherwise they download them.
func (a Artifacts) Sent() bool { return a.Pull == PullPush || a.Bundle != "" }

// Pull says which machine downloads the programs: each host, or the one that runs drover.
type Pull string

// PullHosts: each host downloads what it needs. PullPush: drover downloads each file once and sends
// it to the hosts over SFTP.
const (
	PullHosts Pull = "hosts"
	PullPush  Pull = "push"
)

// Component is a component of which only the version can be set.
type Component struct {
	Where   Where  `json:"-"`
	Version string `json:"version"`
}

// Etcd is the database of the cluster.
type Etcd struct {
	Where     Where  `json:"-"`
	Version   string `json:"version"`
	ExtraArgs Args   `json:"extra_args,omitempty"`
	// SnapshotEvery is the time between two snapshots by drover's controller. 0 means that it takes none.
	SnapshotEvery     Seconds  `json:"snapshot_every_seconds"`
	SnapshotDirectory string   `json:"snapshot_directory,omitempty"` // absolute path on the masters; gets copies
	SnapshotCommand   []string `json:"snapshot_command,omitempty"`   // program and arguments; gets the path of each snapshot
	// BackupRecipients are public keys; see ParseRecipients. With them, the directory and the command get backups.
	BackupRecipients []string `json:"backup_recipients,omitempty"`
}

// Containerd is the container runtime.
type Containerd struct {
	Where               Where  `json:"-"`
	Version             string `json:"version"`
	SystemdCgroup       bool   `json:"systemd_cgroup"`         // must match the kubelet's cgroupDriver
	RestrictOOMScoreAdj bool   `json:"restrict_oom_score_adj"` // for hosts where even root may not lower oom_score_adj
	Proxy               string `json:"proxy,omitempty"`        // URL, for pulling images
}

// Kubelet is the Kubernetes agent on every host.
type Kubelet struct {
	Where     Where    `json:"-"`
	MaxPods   int      `json:"max_pods"`
	Config    Settings `json:"config,omitempty"` // fields that override drover's KubeletConfiguration
	ExtraArgs Args     `json:"extra_args,omitempty"`
}

// KubeProxy routes the traffic of services on every host.
type KubeProxy struct {
	Where     Where    `json:"-"`
	Config    Settings `json:"config,omitempty"` // fields that override drover's KubeProxyConfiguration
	ExtraArgs Args     `json:"extra_args,omitempty"`
}

// Program is a component of which only flags can be set.
type Program struct {
	Where     Where `json:"-"`
	ExtraArgs Args  `json:"extra_args,omitempty"`
}

// Calico is the pod network.
type Calico struct {
	Where     Where  `json:"-"`
	Version   string `json:"version"`
	ASNumber  uint32 `json:"as_number"`  // of the cluster
	BlockSize int    `json:"block_size"` // prefix length of the blocks that hosts take from the pod network
	// MaxBlocksPerHost is the maximum number of blocks of one host. 0 is Calico's default, 20.
	MaxBlocksPerHost int           `json:"max_blocks_per_host,omitempty"`
	Topology         Topology      `json:"topology"`
	RouteReflectors  []string      `json:"route_reflectors,omitempty"` // hosts; only with that topology
	Encapsulation    Encapsulation `json:"encapsulation"`
	// KeepSource are the networks to which pods connect from their own addresses. To others they have their host's.
	KeepSource []netip.Prefix `json:"keep_source,omitempty"`
}

// Encapsulation says how packets between pods cross a router.
type Encapsulation string

// With EncapsulationNone the router must have routes to pods. With EncapsulationVXLAN it sees only hosts' addresses.
// Within a subnet nothing is encapsulated.
const (
	EncapsulationNone  Encapsulation = "none"
	EncapsulationVXLAN Encapsulation = "vxlan"
)

// VXLAN reports whether packets between subnets are encapsulated.
func (c Calico) VXLAN() bool { return c.Encapsulation == EncapsulationVXLAN }

// Topology says between which hosts there are BGP sessions.
type Topology string

// The topologies. drover never changes the topology by itself.
const (
	TopologyMesh            Topology = "mesh"
	TopologyRouteReflectors Topology = "route_reflectors"
)

// Settings are fields of a component's configuration file that have no attribute of their own:
// nested maps and lists of string, bool, int64 and float64.
type Settings map[string]any

// Args are flags by name, without dashes. A flag may have several values.
type Args map[string][]string

// Flags returns the command-line arguments, sorted by name.
func (a Args) Flags() []string {
	var flags []string
	for _, name := range slices.Sorted(maps.Keys(a)) {
		for _, v := range a[name] {
			flags = append(flags, "--"+name+"="+v)
		}
	}
	return flags
}
