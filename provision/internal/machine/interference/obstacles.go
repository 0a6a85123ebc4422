package interference

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
)

// This file judges the routes, links, mounts and lost files that keep a member's pods from working. obstacles.sh finds them.

// Fault is something on a host that harms the cluster, and that drover leaves alone.
type Fault struct {
	Check   string // the ID of the preflight check whose waiver silences it, or ""
	Summary string
	Fix     string // may contain ThisHost
}

// ThisHost stands for the host's name in Fault.Fix.
const ThisHost = "NODE"

// Faults returns those of the obstacles that harm this cluster.
func (s Settings) Faults(c *inventory.Cluster) []Fault {
	var out []Fault
	for _, line := range s.Obstacles {
		if w := strings.Fields(line); len(w) > 1 {
			if f := fault(c, w[0], w[1:]); f.Summary != "" {
				out = append(out, f)
			}
		}
	}
	return out
}

// fault judges a line of ObstaclesScript. It returns the zero value for a harmless one.
func fault(c *inventory.Cluster, kind string, w []string) Fault {
	switch kind {
	case "route":
		if r, ok := ParseRoute(w); ok {
			return r.Fault(c)
		}
	case "rule":
		return ruleFault(c, w)
	case "forwarding":
		return Fault{ForwardCheck, "forwarding is off on the link " + w[0] + ", so no request from outside reaches a pod",
			"run `sysctl -w " + host.Quote("net/ipv4/conf/"+w[0]+"/forwarding=1") + "`"}
	case "link":
		return Fault{"", "the link " + w[0] + " is down, so its pod cannot be reached", "run `ip link set " + host.Quote(w[0]) + " up`"}
	case "read-only":
		if len(w) != 3 {
			break
		}
		return Fault{"read-only", w[0] + " is read-only, so writes there fail",
			"look for disk errors in the kernel's log; if there are none, run `mount -o " + host.Quote(w[1]) + " " + host.Quote(w[2]) + "`"}
	case "hidden":
		return Fault{"", fmt.Sprintf("the database of %s is no longer in /var/lib/%[1]s, so it will start without its data", w[0]),
			fmt.Sprintf("mount its disk again or, if something was mounted over it, run `umount /var/lib/%s`", w[0])}
	case "cni":
		return Fault{"", w[0] + " is gone, so no new pod starts", restartCalico}
	case "token":
		return Fault{"", "the token in " + w[0] + " has expired, so no new pod starts", restartCalico}
	}
	return Fault{}
}

// restartCalico is the fix for what calico-node installs at its start.
const restartCalico = "run `kubectl -n kube-system delete pod -l k8s-app=calico-node --field-selector spec.nodeName=" + ThisHost + "`"

// overlapCheck is the preflight check for networks of a host that overlap the cluster's.
const overlapCheck = "network-overlap"

// ruleFault judges a line of `ip rule`, such as "100: from all to 10.100.0.0/16 prohibit". Only a rule that selects by
// nothing but addresses, and names a part of the pod network, is sure to harm.
func ruleFault(c *inventory.Cluster, w []string) Fault {
	if len(w) != 4 && (len(w) != 6 || w[3] != "to") || w[1] != "from" {
		return Fault{}
	}
	ofPods := func(text string) bool {
		p, ok := prefix(text)
		return ok && c.PodCIDR.Overlaps(p) && p.Bits() >= c.PodCIDR.Bits()
	}
	if !ofPods(w[len(w)-2]) || len(w) == 6 && w[2] != "all" {
		return Fault{}
	}
	const mainTable = 32766 // the priority of the rule that finds Calico's routes
	priority, err := strconv.Atoi(strings.TrimSuffix(w[0], ":"))
	if err != nil || priority >= mainTable {
		return Fault{}
	}
	rule := strings.Join(w[1:], " ")
	return Fault{overlapCheck, fmt.Sprintf("the routing rule %q refuses pods' traffic", rule), fmt.Sprintf("run `ip rule del pref %d %s`", priority, rule)}
}

// prefix parses a network as ip prints it: a single address has no length.
func prefix(text string) (netip.Prefix, bool) {
	if !strings.Contains(text, "/") {
		text += "/32"
	}
	p, err := netip.ParsePrefix(text)
	return p, err == nil
}
