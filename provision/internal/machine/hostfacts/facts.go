package hostfacts

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/droverctl/drover/provision/internal/machine/hostservices"
	"github.com/droverctl/drover/provision/internal/machine/interference"
	"github.com/droverctl/drover/provision/internal/pki"
)

// Facts describes a host. `drover facts -o json` prints it, so the JSON names change only with the schema version.
type Facts struct {
	Host   string `json:"host"`
	OS     OS     `json:"os"`
	Kernel string `json:"kernel"`
	Arch   string `json:"arch"` // from uname -m
	CPUs   int    `json:"cpus"`
	Memory int64  `json:"memory_bytes"`
	Swap   int64  `json:"swap_bytes"` // active swap
	Clock  Clock  `json:"clock"`
	// Conntrack is nf_conntrack_max, or 0 if connection tracking is not loaded.
	Conntrack int64 `json:"conntrack_max,omitempty"`

	// Login is the SSH user. Sudo reports whether commands run through sudo.
	Login string `json:"login"`
	Sudo  bool   `json:"sudo"`
	// SudoLogs lists the active sudo settings that log the input or output of commands.
	SudoLogs []string `json:"sudo_logs,omitempty"`
	// SudoError is why sudo's settings could not be read.
	SudoError string `json:"sudo_logs_unknown,omitempty"`

	Hostname    string `json:"hostname"`
	MachineID   string `json:"machine_id,omitempty"`
	ProductUUID string `json:"product_uuid,omitempty"`
	BootID      string `json:"boot_id,omitempty"` // containers on one machine may share it

	// SELinux reports whether SELinux is enforcing.
	SELinux bool `json:"selinux_enforcing,omitempty"`
	// FIPS reports whether the kernel is in FIPS mode.
	FIPS bool `json:"fips_mode,omitempty"`
	// Glibc is the version of the C library, such as "2.36". It is empty if that is not known, or not GNU's.
	Glibc string `json:"glibc,omitempty"`
	// NoLocalhost means that /etc/hosts has no line that gives localhost an IPv4 address.
	NoLocalhost bool `json:"no_localhost,omitempty"`
	// NoExec lists the directories for programs in which none can run.
	NoExec []string `json:"noexec,omitempty"`
	// MissingBase lists the programs of ospackage.Base that the host lacks.
	MissingBase []string `json:"missing_programs,omitempty"`
	// StrictLinks lists the links with strict reverse path filtering.
	StrictLinks []string `json:"strict_rp_filter,omitempty"`
	// Services are those of the host's own system. With a ResolvConf there, Nameservers are from that file.
	Services hostservices.Found `json:"-"`
	// Firewall has the settings of Foreign.Manager.
	Firewall Firewall `json:"-"`

	// Puppet is the path of the puppet program, if it is installed.
	Puppet string `json:"puppet,omitempty"`

	// NetworkSeen reports whether interfaces and routes could be read.
	NetworkSeen bool        `json:"network_seen"`
	Interfaces  []Interface `json:"interfaces"`
	Routes      []Route     `json:"routes"`
	Listeners   []Listener  `json:"listeners"`
	Nameservers []string    `json:"nameservers"`
	// Resolves reports for each of Scope.Names whether the host can resolve it.
	Resolves map[string]bool `json:"resolves,omitempty"`

	Disks    []Disk   `json:"disks"`
	ReadOnly []string `json:"read_only,omitempty"` // read-only directories that drover needs to write to

	Commands     map[string]bool   `json:"commands"`        // whether each requested program is installed
	MissingFiles []string          `json:"lacks,omitempty"` // required files (Scope.Files) that are missing
	Features     map[string]Answer `json:"kernel_features"`
	// Blocked has, by module, the file that keeps it from being loaded.
	Blocked map[string]string `json:"blocked_modules,omitempty"`
	Cgroup  int               `json:"cgroup_version"`

	Units []Unit `json:"units"` // those of Scope.Units that exist
	// SystemdError is why the units could not be listed.
	SystemdError string `json:"systemd_error,omitempty"`

	// Foreign are the drop-ins and firewall policies of others that may get in the way.
	Foreign interference.Settings `json:"foreign,omitzero"`
	// FlushedBy is the file of an enabled nftables.service, if it deletes all rules.
	FlushedBy string `json:"rules_flushed_by,omitempty"`

	Leftovers Leftovers   `json:"left"`
	Drover    DroverState `json:"drover"`
	// Authorities describes the cluster's CA certificates on the host.
	Authorities []pki.Description `json:"authorities,omitempty"`
}

// OS identifies the operating system, from /etc/os-release.
type OS struct {
	ID      string `json:"id"`
	Version string `json:"version"`
	Name    string `json:"name"`
}

// Clock is how far the host's clock is ahead of the local one: Offset ± Error. The error comes from the round-trip time.
type Clock struct {
	Offset time.Duration `json:"offset_ns"`
	Error  time.Duration `json:"error_ns"`
}

// Interface is one of the host's network interfaces.
type Interface struct {
	Name      string         `json:"name"`
	MAC       string         `json:"mac,omitempty"`
	MTU       int            `json:"mtu"`
	Addresses []netip.Prefix `json:"addresses,omitempty"`
}

// Route is a line of the main routing table.
type Route = interference.Route

// Listener is a listening TCP socket and its process.
type Listener struct {
	Address netip.AddrPort `json:"address"`
	PID     int            `json:"pid,omitempty"`
	Program string         `json:"program,omitempty"`
	Exe     string         `json:"exe,omitempty"`
	Unit    string         `json:"unit,omitempty"`
	Pod     bool           `json:"pod,omitempty"` // it runs in a pod
}

// Holder describes the socket's process for messages.
func (l Listener) Holder() string {
	switch {
	case l.Program == "":
		return "an unknown program"
	case l.Unit == "":
		return fmt.Sprintf("%s (pid %d)", l.Program, l.PID)
	}
	return fmt.Sprintf("%s (pid %d, %s)", l.Program, l.PID, l.Unit)
}

// Disk describes the file system that contains Path.
type Disk struct {
	Path       string `json:"path"`
	Mount      string `json:"mount"`
	Source     string `json:"source"`
	Type       string `json:"type"`
	Size       int64  `json:"size_bytes"`
	Free       int64  `json:"free_bytes"`
	Inodes     int64  `json:"inodes"` // 0: the file system has no such limit
	InodesFree int64  `json:"inodes_free"`
}

// Answer says whether the kernel has a feature: yes, no or unknown.
type Answer string

// The answers.
const (
	Yes     Answer = "yes"
	No      Answer = "no"
	Unknown Answer = "unknown"
	Removed Answer = "removed" // not loaded, and the running kernel has no modules on the disk
)

// Features of the kernel.
const (
	Overlay   = "overlay"
	Conntrack = "nf_conntrack"
	NFTables  = "nf_tables"
	IPForward = "ip_forward" // whether it can be set
)

// Modules returns the kernel modules that a host needs: for containerd, for kube-proxy's nftables, and for Calico's
// links, iptables rules and sets.
func Modules() []string {
	return []string{
		Overlay, Conntrack, NFTables, "nft_chain_nat", "nft_ct", "nft_fib_ipv4", "nft_masq", "nft_nat", "nft_numgen", "nft_reject_ipv4",
		"veth", "nft_compat", "ip_set", "ip_set_hash_net", "ipt_rpfilter", "xt_MASQUERADE", "xt_addrtype", "xt_comment", "xt_conntrack",
		"xt_mark", "xt_multiport", "xt_set",
	}
}

// Unit is the state of an installed systemd unit.
type Unit struct {
	Name     string `json:"name"`
	Active   string `json:"active"`
	Enabled  string `json:"enabled,omitempty"`
	Fragment string `json:"fragment,omitempty"` // the path of the unit file
	Ours     bool   `json:"ours"`               // drover installed or started it
}

// Leftovers lists the files of any Kubernetes installation on the host, whether drover's or not.
type Leftovers struct {
	Kubernetes []string `json:"kubernetes,omitempty"` // entries of /etc/kubernetes
	CNI        []string `json:"cni,omitempty"`        // configuration files
	EtcdData   bool     `json:"etcd_data"`
}

// DroverState is the state that earlier drover runs left on the host.
type DroverState struct {
	// Member reports whether the host belongs to a drover cluster. Cluster is that cluster's name.
	Member  bool   `json:"member"`
	Cluster string `json:"cluster,omitempty"`
	// Began reports whether drover has written anything to the host.
	Began bool `json:"began"`
	// Etcd reports whether drover installed the host's etcd.
	Etcd bool `json:"etcd"`
}
