package preflight

import (
	"slices"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
	"github.com/droverctl/drover/provision/internal/pki"
)

// Inputs holds the data that the preflight checks evaluate, to decide whether hosts can run a cluster.
type Inputs struct {
	Cluster *inventory.Cluster
	// Facts holds what was read from each host to check, by host name.
	Facts map[string]hostfacts.Facts
	// Others identifies the inventory's remaining hosts, to detect a checked host that shares a name or ID with one.
	Others map[string]Identity
	// Reach holds the results of the connectivity tests.
	Reach Reach
	// Puppet holds, for each checked host with a Puppet agent, what both Puppet and drover would manage.
	Puppet map[string]Puppet
	// Authorities holds the cluster's CAs, by the host that stores them.
	Authorities map[string][]pki.Description
	// NewBigIPs names the BIG-IPs with which the cluster is known to have no sessions yet.
	NewBigIPs []string
	// ServicesLogins holds, by name, why BIG-IPs could not be read with their services blocks. Each error ends in a fix.
	ServicesLogins map[string]error
	// ServicesWarnings holds, by name, what is amiss with BIG-IPs that could be read.
	ServicesWarnings map[string][]string
	// Downloads and Issuers are the requests to mirrors, registries and sign-on providers that have failed.
	Downloads, Issuers []Failure
	Now                time.Time
	// Starts reports whether the plan starts or restarts a unit on a host. It is nil if there is no plan.
	Starts func(host, unit string) bool
	// MovesRules reports whether the plan moves Calico's rules on a host out of legacy iptables. It may be nil.
	MovesRules func(host string) bool
}

func (in Inputs) movesRules(host string) bool { return in.MovesRules != nil && in.MovesRules(host) }

// Identity holds the values that must be unique to a host.
type Identity struct{ Hostname, MachineID string }

// subject is a host to check, with its facts.
type subject struct {
	inventory.Host
	facts hostfacts.Facts
}

// member reports whether the host has already joined a cluster managed by drover.
func (s subject) member() bool { return s.facts.Drover.Member }

// unlessMember is the severity of a fault that stops a host from joining. On a member it must not hold up other repairs.
func (s subject) unlessMember() diag.Severity {
	if s.member() {
		return diag.Warning
	}
	return diag.Error
}

// checkInput is the input of a check, with the hosts in inventory order.
type checkInput struct {
	Inputs
	hosts []subject
}

// checks lists all checks in reporting order. Their IDs match inventory.PreflightChecks.
var checks = []struct {
	id  string
	run func(r checkInput) diag.Problems
}{
	{"os-unproven", each(osUnproven)},
	{"systemd-missing", each(systemdMissing)},
	{"selinux-enforcing", each(selinuxEnforcing)},
	{"fapolicyd", each(fapolicyd)},
	{"fips-mode", each(fipsMode)},
	{"arch", each(arch)},
	{"glibc-old", each(glibcOld)},
	{"kernel-feature", each(kernelFeature)},
	{"cgroup-v1", each(cgroupV1)},
	{"clock-offset", each(clockOffset)},
	{"swap-on", each(swapOn)},
	{"package-missing", packageMissing},
	{"file-missing", each(fileMissing)},
	{"read-only", each(readOnly)},
	{"noexec", each(noExec)},
	{"sudo-logs", each(sudoLogs)},
	{"disk-free", each(diskFree)},
	{"inodes-free", each(inodesFree)},
	{"machine-id-twice", machineIDTwice},
	{"product-uuid-twice", productUUIDTwice},
	{"mac-twice", macTwice},
	{"hostname-twice", hostnameTwice},
	{"address-absent", each(addressAbsent)},
	{gatewayCheck, behindGateway},
	{"bigip-subnet", bigIPSubnet},
	{"mtu-differs", mtuDiffers},
	{"network-overlap", each(networkOverlap)},
	{"return-path", each(returnPath)},
	{"localhost-unknown", each(localhostUnknown)},
	{"dns-broken", each(dnsBroken)},
	{"port-taken", each(portTaken)},
	{"port-unreachable", portUnreachable},
	{"foreign-cluster", each(foreignCluster)},
	{"foreign-kubelet", each(foreignKubelet)},
	{"foreign-runtime", each(foreignRuntime)},
	{"foreign-etcd", each(foreignEtcd)},
	{"foreign-etcd-data", each(foreignEtcdData)},
	{"foreign-kubernetes", each(foreignKubernetes)},
	{"foreign-cni", each(foreignCNI)},
	{"unit-overridden", unitOverridden},
	{"forward-policy", forwardPolicy},
	{"firewall-flush", each(firewallFlush)},
	{"puppet-managed", puppetManaged},
	{"ca-ends", caExpiry},
	{"bgp-password", bgpPassword},
	{"services-login", servicesLogin},
	{"download-fails", func(r checkInput) diag.Problems { return r.failures("download-fails", r.Downloads) }},
	{"oidc-issuer", func(r checkInput) diag.Problems { return r.failures("oidc-issuer", r.Issuers) }},
}

// each turns a check of one host into a check of all hosts.
func each(check func(c *inventory.Cluster, s subject) diag.Problems) func(checkInput) diag.Problems {
	return func(r checkInput) diag.Problems {
		var all diag.Problems
		for _, s := range r.hosts {
			for _, p := range check(r.Cluster, s) {
				p.Host = s.Name
				all = append(all, p)
			}
		}
		return all
	}
}

// Check runs all checks. It returns errors first, then warnings, then waived problems, each ordered by check and host.
func Check(in Inputs) diag.Problems { return runChecks(in, func(string) bool { return true }) }

// CheckPuppet runs only the puppet-managed check.
func CheckPuppet(in Inputs) diag.Problems {
	return runChecks(in, func(id string) bool { return id == "puppet-managed" })
}

// runChecks runs the selected checks.
func runChecks(in Inputs, selected func(id string) bool) diag.Problems {
	r := checkInput{Inputs: in}
	for _, h := range in.Cluster.Hosts() {
		if f, ok := in.Facts[h.Name]; ok {
			r.hosts = append(r.hosts, subject{h, f})
		}
	}
	var all diag.Problems
	for _, c := range checks {
		if !selected(c.id) {
			continue
		}
		for _, p := range c.run(r) {
			p.Code = c.id
			all = append(all, r.annotate(p))
		}
	}
	slices.SortStableFunc(all, func(a, b diag.Problem) int { return rank(a) - rank(b) })
	return all
}

// annotate adds the position in the inventory to a problem, and the waiver if there is one. A waiver is an inventory
// entry with which the operator accepts a failed check.
func (r checkInput) annotate(p diag.Problem) diag.Problem {
	if w, ok := r.Cluster.Preflight.Waiver(p.Code, p.Host); ok {
		p.Waived, p.At = w.Reason, w.Where.At("name").Ptr()
	}
	if p.At != nil {
		return p
	}
	if h, known := r.Cluster.Host(p.Host); known {
		p.At = h.Where.Block.Ptr()
	}
	return p
}

func rank(p diag.Problem) int {
	switch {
	case p.Waived != "":
		return 2
	case p.Severity == diag.Warning:
		return 1
	}
	return 0
}
