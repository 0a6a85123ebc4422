package preflight

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/artifact/fanout"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/machine/hostfacts"
	"github.com/droverctl/drover/provision/internal/machine/listener"
)

// This file checks for ports, units and files that other software already uses.

// port is a port that a component listens on.
type port struct {
	number    uint16
	at        netip.Addr // unspecified: on all of the host's addresses
	component string
	unit      string // the unit that listens; the kubelet's for a pod
}

var (
	everywhere = netip.IPv4Unspecified()
	loopback   = netip.AddrFrom4([4]byte{127, 0, 0, 1})
)

// ports returns the ports that the host's components need.
func ports(c *inventory.Cluster, s subject) []port {
	all := []port{
		{manifests.KubeletPort(s.Kubelet.Config), everywhere, "the kubelet", manifests.KubeletUnit},
		{manifests.KubeletHealthPort, loopback, "the kubelet's health check", manifests.KubeletUnit},
		{manifests.ProxyMetricsPort, loopback, "kube-proxy's metrics", manifests.KubeProxyUnit},
		{manifests.ProxyHealthPort, everywhere, "kube-proxy's health check", manifests.KubeProxyUnit},
		{bgp.Port, everywhere, "Calico's BIRD (BGP)", manifests.KubeletUnit},
		{9099, loopback, "Calico's health check", manifests.KubeletUnit},
	}
	if c.Artifacts.FanOut {
		all = append(all, port{uint16(c.Artifacts.FanOutPort), s.Address, "downloads shared between hosts", ""})
	}
	if c.API.Endpoint == "" {
		all = append(all, port{manifests.LoadBalancerPort, loopback, "the host's load balancer for the API", manifests.HAProxyUnit})
	}
	if s.Role == inventory.RoleMaster {
		all = append(all,
			port{manifests.APIServerPort, everywhere, "the API server", manifests.APIServerUnit},
			port{manifests.EtcdClientPort, loopback, "etcd", manifests.EtcdUnit},
			port{manifests.EtcdClientPort, s.Address, "etcd", manifests.EtcdUnit},
			port{manifests.EtcdPeerPort, s.Address, "etcd", manifests.EtcdUnit},
			port{manifests.EtcdMetricsPort, loopback, "etcd's metrics", manifests.EtcdUnit},
			port{manifests.ControllerManagerPort, loopback, "the controller manager", manifests.ControllerManagerUnit},
			port{manifests.SchedulerPort, loopback, "the scheduler", manifests.SchedulerUnit})
	}
	return all
}

// portTaken reports ports that a component needs but other software listens on.
func portTaken(c *inventory.Cluster, s subject) diag.Problems {
	var all diag.Problems
	reported := map[netip.AddrPort]bool{}
	for _, p := range ports(c, s) {
		for _, l := range s.facts.Listeners {
			if !clash(p, l.Address) || s.own(l) || s.restarting(l, p) || isTemporary(l) || reported[l.Address] {
				continue
			}
			reported[l.Address] = true
			all = append(all, diag.Problem{
				Measured: l.Holder(), Wanted: fmt.Sprintf("port %d free for %s", p.number, p.component),
				Summary: fmt.Sprintf("port %d, for %s, is taken: %s listens on %s", p.number, p.component, l.Holder(), l.Address),
				Fix:     fmt.Sprintf("have it listen on another port, or %s", stop(l)),
			})
		}
	}
	return all
}

// clash reports whether a listening socket prevents binding the port.
func clash(p port, taken netip.AddrPort) bool {
	a := taken.Addr().Unmap()
	return p.number == taken.Port() && (a == p.at || a.IsUnspecified() || p.at.IsUnspecified())
}

// own reports whether the listener is one of drover's components or a pod of its kubelet.
func (s subject) own(l hostfacts.Listener) bool {
	return strings.HasPrefix(l.Exe, "/opt/drover/") || s.ours(l.Unit) || l.Pod && s.ours(manifests.KubeletUnit)
}

// restarting reports whether a socket without a known process probably belonged to one of drover's units that is in a restart loop.
func (s subject) restarting(l hostfacts.Listener, p port) bool {
	return l.Program == "" && slices.ContainsFunc(s.facts.Units, func(u hostfacts.Unit) bool { return u.Name == p.unit && isActiveDroverUnit(u) })
}

// isTemporary reports whether drover started the listener temporarily, for a connectivity test or to share downloads.
func isTemporary(l hostfacts.Listener) bool {
	return strings.HasPrefix(l.Unit, listener.UnitPrefix) || strings.HasPrefix(l.Unit, fanout.UnitPrefix)
}

// ours reports whether drover installed or started the named systemd unit.
func (s subject) ours(unit string) bool {
	return unit != "" && slices.ContainsFunc(s.facts.Units, func(u hostfacts.Unit) bool { return u.Name == unit && u.Ours })
}

// stop says how to end a listener. The scope of a login has other processes too, and cannot be disabled.
func stop(l hostfacts.Listener) string {
	switch {
	case strings.HasSuffix(l.Unit, ".service"):
		return fmt.Sprintf("stop it (`systemctl disable --now %s`)", l.Unit)
	case l.PID != 0:
		return fmt.Sprintf("stop it (`kill %d`)", l.PID)
	}
	return "stop it"
}

// Units that conflict with drover's. Docker and the distribution's containerd use the same containerd socket and directory.
var (
	kubelets = []string{
		manifests.KubeletUnit, "k3s.service", "k3s-agent.service", "rke2-server.service", "rke2-agent.service",
		"k0scontroller.service", "k0sworker.service", "snap.microk8s.daemon-kubelite.service",
	}
	runtimes      = []string{manifests.ContainerdUnit, "docker.service", "cri-docker.service", "crio.service"}
	etcds         = []string{manifests.EtcdUnit}
	controlPlanes = []string{manifests.APIServerUnit, manifests.ControllerManagerUnit, manifests.SchedulerUnit, manifests.KubeProxyUnit}
)

// Units returns the systemd units whose state the checks need.
func Units() []string {
	return slices.Concat(kubelets, runtimes, etcds, controlPlanes, []string{manifests.HAProxyUnit, fapolicydUnit})
}

// foreign reports those of the named units that are running or enabled and that drover did not install. what describes
// such a unit in the message, and fix is a format string that takes the unit's name.
func foreign(s subject, names []string, what, fix string) diag.Problems {
	var all diag.Problems
	for _, u := range s.facts.Units {
		idle := u.Active == "inactive" || u.Active == "failed"
		if !slices.Contains(names, u.Name) || u.Ours || idle && u.Enabled != "enabled" {
			continue
		}
		state := u.Active
		if idle {
			state += ", but starts with the host"
		}
		all = append(all, diag.Problem{
			Measured: fmt.Sprintf("%s %s", u.Name, state), Wanted: "none but drover's",
			Summary: fmt.Sprintf("%s that drover did not make is there: %s is %s (%s)", what, u.Name, state, u.Fragment),
			Fix:     fmt.Sprintf(fix, u.Name),
		})
	}
	return all
}

const foreignUnitFix = "is it the machine you mean? If what runs there can go, take it out of its cluster, and `systemctl disable --now %s`"

// foreignCluster reports a host that belongs to another drover cluster. `drover apply` refuses such a host even if the
// inventory waives this check.
func foreignCluster(c *inventory.Cluster, s subject) diag.Problems {
	of := s.facts.Drover.Cluster
	if of == "" || of == c.Name {
		return nil
	}
	return diag.Problems{{
		Measured: of, Wanted: c.Name,
		Summary: fmt.Sprintf("it belongs to the cluster %q, not to %q", of, c.Name),
		Fix:     "check the host's address; to take it over, run `drover reset` there with the inventory of its cluster first",
		At:      s.Where.At("address").Ptr(),
	}}
}

func foreignKubelet(_ *inventory.Cluster, s subject) diag.Problems {
	return foreign(s, kubelets, "a kubelet", foreignUnitFix)
}

func foreignRuntime(_ *inventory.Cluster, s subject) diag.Problems {
	return foreign(s, runtimes, "a container runtime", "move what it runs elsewhere, and `systemctl disable --now %s`")
}

func foreignEtcd(_ *inventory.Cluster, s subject) diag.Problems {
	if s.Role != inventory.RoleMaster {
		return nil
	}
	return foreign(s, etcds, "an etcd", foreignUnitFix)
}

// foreignEtcdData reports etcd data on a master that has not joined and on which drover has not installed etcd.
func foreignEtcdData(_ *inventory.Cluster, s subject) diag.Problems {
	if s.Role != inventory.RoleMaster || !s.facts.Leftovers.EtcdData || s.facts.Drover.Etcd || s.member() {
		return nil
	}
	return diag.Problems{{
		Measured: manifests.EtcdDataDir + "/member", Wanted: "none but drover's",
		Summary: manifests.EtcdDataDir + " holds the data of an etcd that drover did not make",
		Fix:     fmt.Sprintf("is it the machine you mean? If the data can go, `rm -r %s/member`", manifests.EtcdDataDir),
	}}
}

// foreignKubernetes reports another Kubernetes installation. It ignores the pki directory, which an interrupted drover run may
// have left.
func foreignKubernetes(_ *inventory.Cluster, s subject) diag.Problems {
	all := foreign(s, controlPlanes, "a component of Kubernetes", foreignUnitFix)
	var files []string
	for _, name := range s.facts.Leftovers.Kubernetes {
		if name != "pki" {
			files = append(files, name)
		}
	}
	// Once drover has written anything to the host (Began), the files may be its own.
	if len(files) == 0 || s.facts.Drover.Began || s.member() {
		return all
	}
	list := strings.Join(files, ", ")
	return append(all, diag.Problem{
		Measured: list, Wanted: "nothing in /etc/kubernetes",
		Summary: fmt.Sprintf("/etc/kubernetes holds what drover did not write: %s", list),
		Fix:     "is it the machine you mean? If it has left its cluster, `mv -T /etc/kubernetes /etc/kubernetes.former` there",
	})
}

// calicoCNIConfig is Calico's CNI configuration file. containerd uses the first file in lexical order.
const calicoCNIConfig = "10-calico.conflist"

// foreignCNI reports CNI configuration files from other software. A file that sorts before Calico's takes precedence,
// so it is an error. So is a file with Calico's name on a host that drover has not written to yet.
func foreignCNI(_ *inventory.Cluster, s subject) diag.Problems {
	var all diag.Problems
	for _, name := range s.facts.Leftovers.CNI {
		p := diag.Problem{Severity: diag.Warning, Measured: name, Wanted: calicoCNIConfig + " alone"}
		switch {
		case name == calicoCNIConfig && (s.facts.Drover.Began || s.member()):
			continue
		case name <= calicoCNIConfig:
			p.Severity = diag.Error
			p.Summary = fmt.Sprintf("/etc/cni/net.d has %s, and pods would get their network from it instead of from Calico", name)
		default:
			p.Summary = fmt.Sprintf("/etc/cni/net.d has %s, and pods would get their network from it whenever Calico's file is not there", name)
		}
		p.Fix = fmt.Sprintf("`rm %s/%s`, if nothing there needs it", manifests.CNIConfDir, name)
		all = append(all, p)
	}
	return all
}
