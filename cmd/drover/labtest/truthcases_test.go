package labtest

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

const truthMaster = "kube-master-1"

func (s scene) on(host, script string) func(*testing.T) {
	return func(t *testing.T) { s.ssh(t, host, "set -e; "+script) }
}

func (s scene) byKubectl(args string) func(*testing.T) {
	return func(t *testing.T) { s.kubectl(t, strings.Fields(args)...) }
}

// onBigIP enters lines of the BIG-IP's configuration, inBGP those of its BGP process.
func (s scene) onBigIP(lines string) func(*testing.T) {
	return func(t *testing.T) { s.enter(t, s.f5, "enable\nconfigure terminal\n"+lines+"\nend\n") }
}

func (s scene) inBGP(lines string) func(*testing.T) {
	return s.onBigIP("router bgp " + map[string]string{"f5-a": "64512", "f5-b": "64513"}[s.f5] + "\n" + lines)
}

// settled runs a script on the node once its kube-proxy has run for a minute: before that, no rules are expected of it.
func (s scene) settled(script string) func(*testing.T) {
	return func(t *testing.T) {
		labkit.Await(t, 2*time.Minute, "kube-proxy to have run for a minute", func() error {
			_, err := s.try(t.Context(), s.node, `[ $(ps -o etimes= -p $(systemctl show -P MainPID kube-proxy)) -gt 61 ] && `+script)
			return err
		})
	}
}

func says(words ...string) []string { return words }

// disturbances returns all of them. Their order is the same in every scene.
func (s scene) disturbances() []breakage {
	return slices.Concat(s.ofRules(), s.ofRoutesAndLinks(), s.ofPrograms(), s.ofCertificates(), s.ofBigIPs())
}

func (s scene) ofRules() []breakage {
	chain := func(hook, policy, rule string) func(*testing.T) {
		return s.on(s.node, "nft 'add table inet firewall; add chain inet firewall "+hook+" { type filter hook "+hook+" priority 0; policy "+policy+"; "+rule+" }'")
	}
	open := s.on(s.node, "nft delete table inet firewall")
	return []breakage{
		{name: "kube-proxy's table is deleted", do: s.settled("nft delete table ip kube-proxy"), seenBy: s.clients, says: says(s.node, "its rules are gone")},
		{name: "FORWARD drops", do: s.on(s.node, "iptables -P FORWARD DROP"), seenBy: s.clients, says: says(s.node, "has the policy DROP")},
		{name: "a forward chain drops", do: chain("forward", "drop", ""), seenBy: s.clients, says: says(s.node, "inet firewall forward has the policy drop")},
		{
			name: "a rule drops pods' traffic", do: s.on(s.node, "nft 'add table inet firewall; add chain inet firewall pods { type filter hook forward priority 0; ip daddr "+podCIDR+" drop; }'"),
			seenBy: s.clients, says: says("connections from it to the service address", "firewall rule"), byHand: open,
		},
		{name: "the kubelet's port is closed", do: chain("input", "accept", "tcp dport 10250 reject with tcp reset;"), seenBy: s.logs, says: says(s.node, "10250"), byHand: open, sampled: true},
	}
}

func (s scene) ofRoutesAndLinks() []breakage {
	far := s.pod[s.other]
	half := netip.PrefixFrom(netip.MustParseAddr(far), 27).Masked().String()
	link := "$(ip -o route get " + s.pod[s.node] + " | grep -o 'cali[0-9a-f]*')"
	return []breakage{
		{name: "a route to a black hole", do: s.on(s.node, "ip route add blackhole "+half), seenBy: s.clients, says: says(s.node, "the route blackhole "+half)},
		{name: "a routing rule", do: s.on(s.node, "ip rule add to "+podCIDR+" prohibit"), seenBy: s.clients, says: says(s.node, "the routing rule")},
		{name: "a pod's address on a host", do: s.on(s.node, "ip address add "+far+"/32 dev lo"), seenBy: s.clients, says: says(s.node, "has the address "+far)},
		{name: "a pod's link is down", do: s.on(s.node, "ip link set "+link+" down"), seenBy: s.clients, says: says(s.node, "the link cali", "is down")},
		{name: "a link does not forward", do: s.on(s.node, "sysctl -qw net.ipv4.conf.eth0.forwarding=0"), seenBy: s.clients, says: says(s.node, "forwarding is off on the link eth0")},
		{name: "a host does not forward", do: s.on(s.node, "sysctl -qw net.ipv4.ip_forward=0"), seenBy: s.clients, says: says(s.node, "net.ipv4.ip_forward")},
		{
			name: "pods' logs are read-only", do: s.on(s.node, "mountpoint -q /var/log/pods || mount --bind /var/log/pods /var/log/pods; mount -o remount,bind,ro /var/log/pods"),
			seenBy: s.newPod, says: says(s.node, "/var/log/pods is read-only"),
		},
		{name: "a mount hides containerd's data", do: s.on(s.node, "mount -t tmpfs none /var/lib/containerd"), seenBy: s.newPod, says: says(s.node, "the database of containerd")},
	}
}

func (s scene) ofPrograms() []breakage {
	const dropIn = "/etc/systemd/system/kubelet.service.d/20-kubeadm.conf"
	const replace = `mkdir -p $(dirname ` + dropIn + `); printf '[Service]\nType=simple\nWatchdogSec=0\nExecStart=\nExecStart=/usr/bin/sleep 1000\n' >` + dropIn
	return []breakage{
		{name: "a kubelet is stopped", do: s.on(s.node, "systemctl stop kubelet"), seenBy: s.logs, says: says(s.node, "unit:kubelet.service")},
		{name: "containerd is stopped", do: s.on(s.node, "systemctl stop containerd"), seenBy: s.newPod, says: says(s.node, "unit:containerd.service")},
		{name: "the scheduler is stopped", do: s.on(truthMaster, "systemctl stop kube-scheduler"), seenBy: s.newPod, says: says("unit:kube-scheduler.service")},
		{name: "a kubelet is disabled", do: s.on(s.node, "systemctl --quiet disable kubelet"), says: says(s.node, "unit:kubelet.service")},
		{name: "the link to runc is deleted", do: s.on(s.node, "rm /opt/drover/runc/current"), seenBy: s.newPod, says: says(s.node, "artifact:runc")},
		{name: "Calico's CNI plugin is deleted", do: s.on(s.node, "rm /opt/cni/bin/calico"), seenBy: s.newPod, says: says(s.node, "/opt/cni/bin/calico is gone")},
		{name: "CoreDNS is scaled to zero", do: s.byKubectl("-n kube-system scale deployment coredns --replicas=0"), seenBy: s.names, says: says("Deployment kube-system/coredns")},
		{
			name: "a drop-in has replaced the kubelet", do: s.on(s.node, replace+"; systemctl daemon-reload; systemctl restart kubelet"),
			seenBy: s.logs, says: says(s.node, "the drop-in "+dropIn), byHand: s.on(s.node, "rm "+dropIn),
		},
		{name: "a drop-in will replace the kubelet", do: s.on(s.node, replace), says: says(s.node, "the drop-in "+dropIn), byHand: s.on(s.node, "rm "+dropIn)},
	}
}

func (s scene) ofCertificates() []breakage {
	return []breakage{
		{name: "the controller is stopped", do: s.on(truthMaster, "systemctl stop drover-controller"), says: says("unit:drover-controller.service")},
		{
			name: "a kubelet's certificate is not approved",
			do: func(t *testing.T) {
				s.ssh(t, truthMaster, "systemctl stop drover-controller")
				s.ssh(t, s.node, "systemctl stop kubelet && rm /var/lib/kubelet/pki/kubelet-server-* && systemctl start kubelet")
			},
			seenBy: s.logs, says: says(s.node, "no serving certificate"),
		},
		{name: "the scheduler's certificate is deleted", do: s.on(truthMaster, "rm /etc/kubernetes/pki/scheduler.crt"), says: says("unit:kube-scheduler.service")},
		{
			name: "the API server's right to read logs is deleted",
			do: func(t *testing.T) {
				s.kubectl(t, "delete", "clusterrolebinding", "drover:kubelet-api-admin")
				s.ssh(t, s.node, "systemctl restart kubelet") // it remembers the right for five minutes
			},
			seenBy: s.logs, says: says("+ object:ClusterRoleBinding drover:kubelet-api-admin"),
		},
	}
}

func (s scene) ofBigIPs() []breakage {
	const label = "node.kubernetes.io/exclude-from-external-load-balancers"
	neighbor, route := "neighbor "+s.at(s.node), "ip route "+serviceCIDR+" "+s.Net+".99"
	return []breakage{
		{name: "a neighbor is removed", do: s.inBGP("no " + neighbor + " peer-group " + s.Name), seenBy: s.clients, says: says(s.f5, "bgp:neighbors", neighbor)},
		{name: "a neighbor is shut down", do: s.inBGP(neighbor + " shutdown"), seenBy: s.clients, says: says(s.f5, neighbor+" shutdown")},
		{
			name: "a static route leads service addresses nowhere", do: s.onBigIP(route),
			seenBy: s.clients, says: says(s.f5+": 16 of 16 connections", "remove the route"), byHand: s.onBigIP("no " + route),
		},
		{name: "the limit of prefixes is removed", do: s.inBGP("no neighbor " + s.Name + " maximum-prefix"), says: says(s.f5, "bgp:neighbors", "maximum-prefix")},
		{name: "a node announces no services", do: s.byKubectl("label node " + s.node + " " + label + "=true"), says: says(s.node, "a label keeps")},
	}
}

// change is something that others do to a cluster.
type change struct {
	name string
	do   func(*testing.T)
}

// harmless returns changes that look like the disturbances, and harm nobody.
func (s scene) harmless() []change {
	return []change{
		{"a route to another network", s.on(s.node, "ip route add blackhole 192.0.2.0/24")},
		{"a black hole for the pod addresses that no host has", s.on(s.other, "ip route add blackhole "+podCIDR)},
		{"a route to pods in a table that nothing consults", s.on(s.node, "ip route add blackhole "+s.pod[s.other]+" table 77")},
		{"a routing rule for another network", s.on(s.node, "ip rule add to 198.51.100.0/24 prohibit")},
		{"a second address", s.on(s.node, "ip address add 203.0.113.7/32 dev lo")},
		{"a link that is down and does not forward", s.on(s.node, "ip link add spare type veth peer name spare-peer; sysctl -qw net.ipv4.conf.spare.forwarding=0")},
		{"a firewall for another port", s.on(s.node, "nft 'add table inet site; add chain inet site in { type filter hook input priority 0; tcp dport 23 drop; }'")},
		{"a forward chain that accepts", s.on(s.other, "nft 'add table inet other; add chain inet other fw { type filter hook forward priority 0; policy accept; }'")},
		{"FORWARD drops on a master", s.on(truthMaster, "iptables -P FORWARD DROP")},
		{"a read-only mount elsewhere", s.on(s.node, "mkdir -p /var/lib/other; mount -t tmpfs -o ro none /var/lib/other")},
		{"containerd's data is bound to itself", s.on(s.other, "mount --bind /var/lib/containerd /var/lib/containerd")},
		{"a drop-in of another service", s.on(s.node, `mkdir -p /etc/systemd/system/other.service.d; printf '[Service]\nExecStart=\nExecStart=/bin/true\n' >/etc/systemd/system/other.service.d/a.conf; systemctl daemon-reload`)},
		{"another CNI plugin", s.on(s.node, "cp /bin/true /opt/cni/bin/other")},
		{"a label and an annotation", func(t *testing.T) {
			s.kubectl(t, "label", "node", s.node, "team=web")
			s.kubectl(t, "annotate", "node", s.other, "owner=web")
		}},
		{"another neighbor of a BIG-IP", s.inBGP("neighbor " + s.Net + ".77 remote-as 64999")},
		{"another prefix list of a BIG-IP", s.onBigIP("ip prefix-list others seq 5 permit 192.0.2.0/24")},
	}
}
