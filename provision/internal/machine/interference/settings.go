package interference

import (
	"fmt"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
)

// The IDs of the preflight checks for these settings. A waiver of one also silences `drover check` and `drover status`.
const (
	DropInCheck  = "unit-overridden"
	ForwardCheck = "forward-policy"
)

// Settings are what the scripts found on a host. The zero value means that they found nothing or could not look.
type Settings struct {
	DropIns []DropIn `json:"drop_ins,omitempty"`
	Chains  []Chain  `json:"dropping_chains,omitempty"`
	// Manager is the tool that manages the firewall, or "".
	Manager Manager `json:"firewall,omitempty"`
	// Strict means that it rejects more than it does by default: firewalld what kube-proxy has translated, ufw what
	// Calico would accept.
	Strict bool `json:"-"`
	// Obstacles are the lines of ObstaclesScript. Faults tells which of them harm.
	Obstacles []string `json:"-"`
}

// DropIn is a systemd drop-in that replaces ExecStart.
type DropIn struct {
	Unit string `json:"unit"` // "kubelet.service"
	Path string `json:"path"`
}

// Chain is a forward chain of the firewall that drops what it does not accept, and that has no rule for the cluster's traffic.
// It may also be INPUT of legacy iptables, while Calico's rules there accept what pods send to their host.
type Chain struct {
	Tool   string `json:"tool"` // the program that shows it: "nft", "iptables-nft" or "iptables-legacy"
	Family string `json:"family"`
	Table  string `json:"table"`
	Name   string `json:"name"`
}

// Add records a line of the scripts' output. It ignores other lines, and keeps no reference to the line.
func (s *Settings) Add(line string) {
	switch kind, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " "); kind {
	case "drop-in":
		if unit, path, ok := strings.Cut(strings.Clone(rest), " "); ok {
			s.DropIns = append(s.DropIns, DropIn{unit, path})
		}
	case "obstacle":
		s.Obstacles = append(s.Obstacles, strings.Clone(rest))
	case "manager":
		s.Manager = Manager(strings.Clone(rest))
	case "strict":
		s.Strict = true
	case "drops":
		if w := strings.Fields(strings.Clone(rest)); len(w) == 4 {
			s.Chains = append(s.Chains, Chain{Tool: w[0], Family: w[1], Table: w[2], Name: w[3]})
		}
	}
}

// Overrides reports whether a drop-in replaces the command of a unit.
func (s Settings) Overrides(unit string) bool {
	return slices.ContainsFunc(s.DropIns, func(d DropIn) bool { return d.Unit == unit })
}

// units returns all units that drover may write.
func units() []string {
	return append(masterUnits(), manifests.HAProxyUnit, manifests.ContainerdUnit, manifests.KubeletUnit, manifests.KubeProxyUnit)
}

func masterUnits() []string {
	return []string{manifests.EtcdUnit, manifests.APIServerUnit, manifests.ControllerManagerUnit, manifests.SchedulerUnit, manifests.ControllerUnit}
}

// HarmfulDropIns returns the drop-ins of the units that drover runs on a host of that role.
func (s Settings) HarmfulDropIns(c *inventory.Cluster, role inventory.Role) []DropIn {
	return slices.DeleteFunc(slices.Clone(s.DropIns), func(d DropIn) bool {
		return role != inventory.RoleMaster && slices.Contains(masterUnits(), d.Unit) || c.API.Endpoint != "" && d.Unit == manifests.HAProxyUnit
	})
}

// Summary says what is wrong.
func (d DropIn) Summary() string {
	return fmt.Sprintf("the drop-in %s replaces ExecStart of %s", d.Path, d.Unit)
}

// Fix says what to do. It does not advise a daemon-reload: without one, `drover apply` sees that the unit has changed.
func (d DropIn) Fix() string { return "remove it or its ExecStart lines, then run `drover apply`" }

// ForwardFaults returns how the firewall stops traffic of the cluster on a host of that role.
func (s Settings) ForwardFaults(c *inventory.Cluster, role inventory.Role) (all []Fault) {
	if s.Strict && s.Manager == Firewalld {
		all = append(all, Fault{ForwardCheck, "firewalld has StrictForwardPorts=yes, so it rejects all requests for Service addresses",
			"no zone or policy lets them pass: run `sed -i 's/^StrictForwardPorts=.*/StrictForwardPorts=no/' /etc/firewalld/firewalld.conf && firewall-cmd --reload`"})
	}
	for _, ch := range s.Chains {
		switch ofUFW := s.Manager == UFW && ch.ofIPTables(); {
		case ch.IsLegacy() && ch.Name == "INPUT":
			all = append(all, Fault{ForwardCheck, "the chain INPUT of legacy iptables drops what pods send to this host, once Calico's rules have left it",
				"accept that in it, also in the rules that a boot loads: run `iptables-legacy -I INPUT -i cali+ -j ACCEPT`"})
		case ch.Table == string(Firewalld):
			all = append(all, Fault{ForwardCheck, "firewalld rejects what other hosts and clients send to pods' addresses", Firewalld.AllowPods(c)})
		case ofUFW && (s.Strict || ch.drops(c, role)):
			all = append(all, Fault{ForwardCheck, "ufw denies routed traffic, so requests through this host to pods fail", UFW.AllowPods(c)})
		case ch.drops(c, role):
			all = append(all, Fault{ForwardCheck, ch.summary(), ch.fix(c)})
		}
	}
	return all
}

// drops reports whether the chain's policy meets traffic of the cluster. A packet must pass every forward chain.
// In FORWARD of iptables-nft, Calico accepts the traffic of the host's own pods. What is left are requests for a Service
// whose pod is on another node. Masters announce no Service addresses, and kube-proxy accepts those requests in that
// chain unless its mode is nftables.
func (ch Chain) drops(c *inventory.Cluster, role inventory.Role) bool {
	if !ch.ofIPTables() || ch.IsLegacy() {
		return true
	}
	mode := c.KubeProxy.Config["mode"]
	return role == inventory.RoleNode && (mode == nil || mode == "nftables")
}

// IsLegacy reports whether the chain is one of legacy iptables.
func (ch Chain) IsLegacy() bool { return ch.Tool == "iptables-legacy" }

func (ch Chain) ofIPTables() bool {
	return ch.Family == "ip" && ch.Table == "filter" && ch.Name == "FORWARD"
}

// String returns the chain's name as nft takes it.
func (ch Chain) String() string { return ch.Family + " " + ch.Table + " " + ch.Name }

func (ch Chain) summary() string {
	if ch.ofIPTables() {
		return "the iptables chain FORWARD has the policy DROP, so requests through this host to pods fail"
	}
	return fmt.Sprintf("the nftables chain %s has the policy drop, so pods' traffic fails", ch)
}

func (ch Chain) fix(c *inventory.Cluster) string {
	open := fmt.Sprintf("nft add rule %[1]s ip saddr %[2]s accept && nft add rule %[1]s ip daddr %[2]s accept", ch, c.PodCIDR)
	if ch.ofIPTables() {
		open = fmt.Sprintf("iptables-%[1]s -A FORWARD -s %[2]s -j ACCEPT && iptables-%[1]s -A FORWARD -d %[2]s -j ACCEPT", strings.TrimPrefix(ch.Tool, "iptables-"), c.PodCIDR)
	}
	return fmt.Sprintf("accept traffic from and to %s in it, also in the rules that a boot loads: run `%s`", c.PodCIDR, open)
}
