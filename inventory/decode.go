package inventory

import (
	"fmt"
	"math"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
)

// This file decodes the inventory's blocks into a Cluster. Calls such as b.text("user", &dst) evaluate one
// attribute, store its value, and report a problem if it is invalid. b.each visits nested blocks; first is false
// for a duplicate, which is decoded into a throwaway value so that its problems are reported too.

// apiServerPort is the port on which the API servers listen.
const apiServerPort = 6443

// The allowed ranges of numbers, each with the problem code for a value outside it.
var (
	asNumbers  = limits{1, math.MaxUint32 - 1, CodeASNumber} // RFC 7607 and 7300 reserve both ends
	blockSizes = limits{20, 32, CodeBlockSize}
	ports      = limits{1, 65535, CodeOutOfRange}
	userPorts  = limits{1024, 65535, CodeOutOfRange} // ports that need no privileges
	counts     = limits{0, 1_000_000, CodeOutOfRange}
	atLeastOne = limits{1, 1_000_000, CodeOutOfRange}
	podCounts  = limits{1, 1024, CodeOutOfRange}
)

// waits limits how long apply waits for an operator to configure a BIG-IP. A shorter wait leaves no time to
// type the commands; a longer one would block the hosts for too long.
var waits = span{10, 24 * 60 * 60}

// blocks decodes the blocks of one file into the cluster, in any order. Each file is decoded on its
// own because functions such as file() resolve paths relative to their file.
func (d *decoder) blocks(f *block) {
	f.each(d.seen, func(b *block, first bool) {
		c := d.cluster
		if !first {
			c = defaults(d.sources) // a second cluster or ssh block: report its problems, drop its values
		}
		switch b.spec.kind {
		case clusterSpec.kind:
			decodeCluster(b, c)
		case sshSpec.kind:
			decodeSSH(b, &c.SSH)
		case artifactsSpec.kind:
			decodeArtifacts(b, &c.Artifacts)
		case registrySpec.kind:
			c.Registries = append(c.Registries, decodeRegistry(b))
		case oidcSpec.kind:
			c.OIDC = append(c.OIDC, decodeOIDC(b))
		case calicoSpec.kind:
			decodeCalico(b, &c.Calico)
		case capacitySpec.kind:
			decodeCapacity(b, &c.Capacity)
		case protectionsSpec.kind:
			decodeProtections(b, &c.Protections)
		case preflightSpec.kind:
			decodePreflight(b, &c.Preflight)
		case packagesSpec.kind:
			c.Packages.Where = b.where
			b.flag("install", &c.Packages.Install)
		case puppetdbSpec.kind:
			decodePuppetDB(b, &c.PuppetDB)
		case puppetSpec.kind:
			decodePuppet(b, &c.Puppet)
		case namespaceSpec.kind:
			c.Namespaces = append(c.Namespaces, decodeNamespace(b))
		case bigipSpec.kind:
			c.BigIPs = append(c.BigIPs, decodeBigIP(b))
		case string(RoleMaster):
			c.KubeMasters = append(c.KubeMasters, decodeHosts(b, RoleMaster)...)
		case string(RoleNode):
			c.KubeNodes = append(c.KubeNodes, decodeHosts(b, RoleNode)...)
		default:
			decodeComponent(b, c)
		}
	})
}

func decodeCluster(b *block, c *Cluster) {
	c.Where, c.Name = b.where, b.name
	b.version("kubernetes", &c.Kubernetes)
	b.masters("masters", &c.Masters)
	b.cidr("pod_cidr", &c.PodCIDR)
	b.cidr("service_cidr", &c.ServiceCIDR)
	b.duration("certificate_lifetime", &c.CertificateLifetime, span{MinCertificateLifetime, MaxCertificateLifetime})
	decodeFingerprint(b, "ca_fingerprint", &c.CAFingerprint)
	b.cidrs("expose_metrics", &c.ExposeMetrics)
	number(b, "timeout_factor", &c.TimeoutFactor, limits{1, 100, CodeOutOfRange})
	b.each(map[string]diag.Range{}, func(inner *block, first bool) {
		api := &c.API
		if !first {
			api = &API{}
		}
		api.Where = inner.where
		inner.endpoint("endpoint", &api.Endpoint)
		number(inner, "port", &api.Port, ports)
		inner.apiPort(api.Port)
	})
}

// apiPort rejects any port but apiServerPort, the only one that drover supports. 0 stands for an invalid value that
// was already reported.
func (b *block) apiPort(port int) {
	if port == 0 || port == apiServerPort {
		return
	}
	b.d.report(diag.Problem{
		Code: CodeRelied, At: b.where.At("port").Ptr(),
		Summary: fmt.Sprintf("port is %d, but the API servers listen on %d", port, apiServerPort),
		Fix:     fmt.Sprintf("remove it; for clients on port %d, set up a load balancer and write %s", port, b.spec.mustAttr("endpoint").sample()),
	})
}

// masters reads the list of masters. An empty list is a mistake: a cluster has masters.
func (b *block) masters(name string, dst *[]string) {
	list, ok := b.texts(name)
	if ok && len(list) == 0 {
		b.empty(name, b.where.At(name))
		return
	}
	if ok {
		*dst = list
	}
}

func decodeSSH(b *block, s *SSH) {
	s.Where = b.where
	b.text("user", &s.User)
	choice(b, "become", &s.Become, BecomeNone, BecomeSudo)
	b.secret("become_password", &s.BecomePassword)
	b.path("known_hosts", &s.KnownHosts)
	b.path("config_file", &s.ConfigFile)
	b.path("identity_file", &s.IdentityFile)
	b.hostKey("host_key", &s.HostKey)
	b.hostName("address", &s.Address)
	b.jump("jump", &s.Jump)
	number(b, "port", &s.Port, ports)
}

func decodeBigIP(b *block) BigIP {
	f5 := BigIP{Where: b.where, Name: b.name, Manage: ManageManual}
	b.address("peer_address", &f5.PeerAddress)
	number(b, "as_number", &f5.ASNumber, asNumbers)
	b.secret("password", &f5.Password)
	if strings.Contains(f5.Password.Reveal(), "?") {
		b.d.report(diag.Problem{
			Code: CodeModelled, At: b.where.At("password").Ptr(),
			Summary: "the BGP password of " + b.title + " has a question mark, which is the help key of the BIG-IP's routing shell", Fix: "choose a password without one",
		})
	}
	b.flag("no_password", &f5.NoPassword)
	if f5.NoPassword && f5.Password.IsSet() {
		b.d.report(diag.Problem{
			Code: CodeModelled, At: b.where.At("no_password").Ptr(),
			Summary: b.title + " has password and no_password", Fix: "remove one of the two",
		})
	}
	choice(b, "manage", &f5.Manage, ManageManual, ManageSSH)
	b.duration("wait", &f5.Wait, waits)
	if f5.Manage == ManageSSH && b.where.Written("wait") {
		b.d.report(diag.Problem{
			Code: CodeWait, At: b.where.At("wait").Ptr(),
			Summary: fmt.Sprintf("%s has wait, but drover configures it itself", b.title),
			Detail:  "wait is how long apply waits for an operator to configure a BIG-IP.",
			Fix:     `remove wait, or write manage = "manual"`,
		})
	}
	b.cidrs("accept", &f5.Accept)
	b.cidrs("subnets", &f5.Subnets)
	number(b, "max_peers", &f5.MaxPeers, atLeastOne)
	number(b, "max_routes", &f5.MaxRoutes, atLeastOne)
	b.each(map[string]diag.Range{}, func(inner *block, first bool) {
		if inner.spec.kind == servicesSpec.kind {
			if s := decodeServices(servicesBlock{inner}, f5.PeerAddress); first {
				f5.Services = s
			}
			return
		}
		s := &f5.SSH
		if !first {
			s = &SSH{}
		}
		decodeSSH(inner, s)
		if s.BecomePassword.IsSet() {
			b.d.report(diag.Problem{
				Code: CodeUnused, Severity: diag.Warning, At: inner.where.At("become_password").Ptr(),
				Summary: "become_password has no effect: drover sends no sudo password to " + b.title,
				Fix:     `remove it, and log in as a user whose shell is root's: write user = "root" and become = "none"`,
			})
		}
	})
	return f5
}

// decodeHosts decodes a block into one host or, with for_each, into one host for each element.
func decodeHosts(b *block, r Role) []Host {
	var hosts []Host
	b.rows(func(row *block) { hosts = append(hosts, decodeHost(row, r)) })
	return hosts
}

func decodeHost(b *block, r Role) Host {
	h := Host{Where: b.where, Role: r, Name: b.name}
	b.address("address", &h.Address)
	b.failureDomain("failure_domain", &h.FailureDomain)
	b.certname("certname", &h.Certname)
	b.labels("labels", &h.Labels)
	b.taints("taints", &h.Taints)
	b.each(map[string]diag.Range{}, func(inner *block, first bool) {
		to := &h
		if !first {
			to = &Host{}
		}
		switch inner.spec.kind {
		case hostSSHSpec.kind:
			decodeSSH(inner, &to.SSH)
		case kubeletSpec.kind:
			decodeKubelet(inner, &to.Kubelet)
		case hostContainerdSpec.kind:
			to.Containerd = decodeHostContainerd(inner)
		case hostKubeProxySpec.kind:
			to.KubeProxy = decodeHostKubeProxy(inner)
		}
	})
	return h
}
