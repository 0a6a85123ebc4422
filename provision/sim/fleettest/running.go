package fleettest

import (
	"strings"
	"sync/atomic"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// Firewall is the state of a simulated host's firewall. The zero value is well.
type Firewall struct {
	// NoProxyRules and NoCalicoRules mean that the rules were flushed. A restart of kube-proxy or Felix brings them back.
	NoProxyRules, NoCalicoRules atomic.Bool
	// Legacy means that Calico's former rules are in legacy iptables. UnknownFelix means that Felix has another name.
	Legacy, UnknownFelix atomic.Bool
	// Drops means that iptables' chain FORWARD has the policy DROP.
	Drops atomic.Bool
	// DropsUnseen is the number of tests of its forwarding that a rule, which no probe reports, still makes fail.
	DropsUnseen atomic.Int32
}

// isWell reports whether the firewall is as a cluster needs it.
func (f *Firewall) isWell() bool {
	return !f.NoProxyRules.Load() && !f.NoCalicoRules.Load() && !f.Drops.Load() && !f.Legacy.Load()
}

// policies returns what the probe and the survey print of forward chains.
func (f *Firewall) policies() string {
	if f.Drops.Load() {
		return "drops nft ip filter FORWARD\n"
	}
	return ""
}

// lines returns what the probe prints of the firewall.
func (f *Firewall) lines(s *hosttest.State) string {
	if !s.Units[manifests.KubeProxyUnit].Active {
		return f.policies()
	}
	shown := func(gone *atomic.Bool) string {
		if gone.Load() {
			return "missing\n"
		}
		return "nft\n"
	}
	calico := "calico " + shown(&f.NoCalicoRules)
	if f.NoCalicoRules.Load() && f.UnknownFelix.Load() {
		calico = "no-felix\n"
	} else if f.Legacy.Load() {
		calico += "legacy stale\n"
	}
	return f.policies() + "proxy " + shown(&f.NoProxyRules) + calico
}

// dropIns returns what the probe and the survey print of the drop-ins that replace ExecStart.
func dropIns(s *hosttest.State) string {
	var out strings.Builder
	for name, f := range s.Files {
		rest, ok := strings.CutPrefix(name, manifests.UnitDir+"/")
		if unit, _, isDropIn := strings.Cut(rest, ".d/"); ok && isDropIn && strings.Contains(f.Content, "\nExecStart=") {
			out.WriteString("drop-in " + unit + " " + name + "\n")
		}
	}
	return out.String()
}

// hostServices returns what the probe prints of the services of the host's system.
func hostServices(s *hosttest.State) (out string) {
	if _, there := s.Files["/run/systemd/resolve/resolv.conf"]; there {
		out += "service resolv /run/systemd/resolve/resolv.conf\n"
	}
	if _, there := s.Files["/usr/sbin/NetworkManager"]; there {
		out += "service NetworkManager\n"
	}
	return out
}
