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
	// Obstacles are the lines of ObstaclesScript. Faults tells which of them harm.
	Obstacles []string `json:"-"`
}

// DropIn is a systemd drop-in that replaces ExecStart.
type DropIn struct {
	Unit string `json:"unit"` // "kubelet.service"
	Path string `json:"path"`
}

// Chain is a forward chain of the firewall whose policy is drop, and that has no rule for the cluster's traffic.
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
	case "drops":
		if w := strings.Fields(strings.Clone(rest)); len(w) == 4 {
			s.Chains = append(s.Chains, Chain{w[0], w[1], w[2], w[3]})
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

// HarmfulChains returns the chains that drop traffic of the cluster on a host of that role. calico is the Chain.Tool
// that shows Calico's rules there, or "" if that is not known.
func (s Settings) HarmfulChains(c *inventory.Cluster, role inventory.Role, calico string) []Chain {
	return slices.DeleteFunc(slices.Clone(s.Chains), func(ch Chain) bool { return !ch.drops(c, role, calico) })
}

// drops reports whether the chain's policy meets traffic of the cluster. A packet must pass every forward chain.
// In iptables' FORWARD, Calico accepts the traffic of the host's own pods. What is left are requests for a Service
// whose pod is on another node. Masters announce no Service addresses, and kube-proxy accepts those requests in that
// chain unless its mode is nftables.
func (ch Chain) drops(c *inventory.Cluster, role inventory.Role, calico string) bool {
	if !ch.ofIPTables() || calico != "" && calico != ch.Tool {
		return true
	}
	mode := c.KubeProxy.Config["mode"]
	return role == inventory.RoleNode && (mode == nil || mode == "nftables")
}

func (ch Chain) ofIPTables() bool {
	return ch.Family == "ip" && ch.Table == "filter" && ch.Name == "FORWARD"
}

// String returns the chain's name as nft takes it.
func (ch Chain) String() string { return ch.Family + " " + ch.Table + " " + ch.Name }

// Summary says what is wrong.
func (ch Chain) Summary() string {
	if ch.ofIPTables() {
		return "the iptables chain FORWARD has the policy DROP, so requests through this host to pods fail"
	}
	return fmt.Sprintf("the nftables chain %s has the policy drop, so pods' traffic fails", ch)
}

// Fix says what to do.
func (ch Chain) Fix(c *inventory.Cluster) string {
	open := fmt.Sprintf("nft chain %s '{ policy accept; }'", ch)
	switch {
	case ch.Tool != "nft":
		open = ch.Tool + " -P FORWARD ACCEPT"
	case ch.ofIPTables():
		open = "iptables-nft -P FORWARD ACCEPT"
	}
	return fmt.Sprintf("accept traffic from and to %s in it, or run `%s`", c.PodCIDR, open)
}
