package labtest

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// newcomer is the node that TestNodeServesWhenDone adds, resets and moves.
const newcomer = "kube-node-2"

// When drover says that it is done with a node, clients and kubectl are served by it.
func TestNodeServesWhenDone(t *testing.T) {
	all := shape{Masters: 1, Nodes: 2, Routers: 1}
	c := begin(t, servesLab, all)
	first := all
	first.Missing = []string{newcomer}
	c.set(t, first)
	c.bootstrap(t)
	c.set(t, all)
	t.Run("a node that forwards nothing", c.forwardsNothing)
	t.Run("reset and apply at once", c.resetIsProvenAnew)
	t.Run("a BIG-IP that ends sessions at its prefix limit", c.cutAtTheLimit)
	t.Run("a node at another address", c.nodeMoves)
}

// provenBy runs a command that has to test the newcomer in full, and to put it in service.
func (c *cluster) provenBy(t *testing.T, args ...string) {
	t.Helper()
	r := c.drover(t, append(args, "--auto-approve")...)
	if out := r.Stdout + r.Stderr; r.Code != 0 || !strings.Contains(out, "cluster/block:"+newcomer) || strings.Contains(out, "not verified: that") {
		t.Errorf("want %s proven: %s", newcomer, r)
	}
	now(c.routesHeld)(t)
}

// forwardsNothing: the policy is what a stopped Docker leaves. The rule for a VPN keeps the preflight from being sure.
func (c *cluster) forwardsNothing(t *testing.T) {
	c.ssh(t, newcomer, "iptables -P FORWARD DROP; iptables -A FORWARD -i tun0 -j ACCEPT")
	c.tells(t, "node add --auto-approve "+newcomer, 1, "requests from kube-master-1 through it to the service kube-dns",
		"a forward chain of its firewall drops them", "accept traffic from and to "+podCIDR)
	labkit.Await(t, time.Minute, "service addresses to lead to kube-node-1 alone", func() error {
		if hops := c.routes(t, "f5-a")[serviceCIDR]; len(hops) != 1 || hops[0] != c.at("kube-node-1") {
			return fmt.Errorf("they lead to %v", hops)
		}
		return nil
	})
	c.ssh(t, newcomer, "iptables -A FORWARD -s "+podCIDR+" -j ACCEPT; iptables -A FORWARD -d "+podCIDR+" -j ACCEPT")
	c.provenBy(t, "node", "add", newcomer)
	c.serve(t)
	soon(c.clientsReachPods)(t)
}

// resetIsProvenAnew: the address block of the former Node, which is about to vanish, proves nothing. Calico's
// controllers are held, so that it does not vanish before apply looks.
func (c *cluster) resetIsProvenAnew(t *testing.T) {
	c.apply(t) // for a run of this step alone
	host := c.kubectl(t, "get", "pods", "-n", "kube-system", "-l", "k8s-app=calico-kube-controllers", "-o", "jsonpath={.items[0].spec.nodeName}")
	const controllers = " -f '^[^ ]*kube-controllers( |$)'"
	c.ssh(t, host, "pkill -STOP"+controllers)
	defer c.ssh(t, host, "pkill -CONT"+controllers+" || :") // they may have been restarted
	if r := c.drover(t, "reset", newcomer, "--with-workloads", "--confirm", c.Name); r.Code != 0 {
		t.Fatal(r)
	}
	c.provenBy(t, "apply")
	c.inSync(t)
}

// cutAtTheLimit: somebody has entered a limit without warning-only. The reason is told, and the advice ends it.
func (c *cluster) cutAtTheLimit(t *testing.T) {
	limit := func(to string) {
		c.enter(t, "f5-a", fmt.Sprintf("enable\nconfigure terminal\nrouter bgp 64512\n neighbor %s maximum-prefix %s\nend\nwrite\n", c.Name, to))
	}
	limit("1")
	labkit.Await(t, time.Minute, "f5-a to end the sessions of the nodes", func() error {
		if hops := c.routes(t, "f5-a")[serviceCIDR]; len(hops) > 0 {
			return fmt.Errorf("service addresses lead to %v", hops)
		}
		return nil
	})
	c.tells(t, "bgp status", 2, "at its prefix limit", "externalTrafficPolicy: Local", "warning-only", "clear ip bgp")
	c.tells(t, "check", 2, "at its prefix limit", "warning-only")
	limit("2048 warning-only")
	for _, node := range c.nodes() {
		c.ssh(t, "f5-a", "vtysh -c 'clear ip bgp "+c.at(node)+"'") // the lab's imish has no clear
	}
	c.apply(t)
	now(c.routesHeld)(t)
}

// nodeMoves: the plan says so, and the kubelet gets a certificate for its new address. The lab cannot log in to the
// machine afterwards.
func (c *cluster) nodeMoves(t *testing.T) {
	from, to := c.at(newcomer), c.Net+".42"
	c.ssh(t, newcomer, fmt.Sprintf(`way=$(ip route show default); systemd-run --quiet --on-active=1 --timer-property=AccuracySec=1ms \
sh -c "ip addr del %s/24 dev eth0; ip addr add %s/24 dev eth0; ip route add $way"`, from, to))
	labkit.Await(t, time.Minute, newcomer+" to answer at "+to, func() error {
		conn, err := net.DialTimeout("tcp", to+":22", time.Second)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	moved := c.shape
	moved.At = map[string]string{newcomer: to}
	c.set(t, moved)
	c.tells(t, "plan", 2, fmt.Sprintf("%s moves from %s to %s", newcomer, from, to))
	c.apply(t)
	now(c.routesHeld)(t)
	labkit.Await(t, time.Minute, "kubectl logs to work", func() error {
		r := c.tryKubectl(t, "", "logs", "-n", "kube-system", "--tail=1", "-c", "calico-node", "-l", "k8s-app=calico-node")
		if r.Code != 0 {
			return errors.New(r.Stderr)
		}
		return nil
	})
	c.inSync(t)
}
