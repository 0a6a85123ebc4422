package labtest

import (
	"fmt"
	"strings"
	"testing"
)

// atBoot defines a shell function that runs a command now and at each boot: at_boot UNIT COMMAND.
const atBoot = `set -e
at_boot() {
  printf '[Service]\nRemainAfterExit=yes\nExecStart=/bin/sh -c "%s"\n[Install]\nWantedBy=multi-user.target\n' "$2" >"/etc/systemd/system/$1.service"
  systemctl enable --quiet --now "$1"
}
`

// Each FAIL whose fix is a command on the host is gone after that command, and stays so over a boot. TestStockHosts has
// those of firewalls, and TestAdviceLastsOnAVM those of a kernel.
func TestAdviceLasts(t *testing.T) {
	const master, node = "kube-master-1", "kube-node-1"
	c := begin(t, stockLab, shape{Masters: 1, Nodes: 1, Routers: 1}, "--without", node+"=haproxy,curl,ipset")
	c.ssh(t, master, atBoot+`
for unit in k3s docker etcd kube-proxy; do at_boot $unit 'sleep infinity'; done
mkdir -p /etc/kubernetes/manifests /var/lib/etcd/member /etc/cni/net.d; echo '{}' >/etc/cni/net.d/05-other.conf
echo "nft 'add table inet site; add chain inet site through { type filter hook forward priority 0; policy drop; }'" >/etc/rules
printf 'iptables-legacy %s\n' '-P FORWARD DROP' '-N cali-INPUT' '-A INPUT -j cali-INPUT' '-A INPUT -i eth0 -j ACCEPT' '-A INPUT -i lo -j ACCEPT' '-P INPUT DROP' >>/etc/rules
at_boot rules 'sh /etc/rules'
systemd-run --quiet --scope setsid -f socat TCP-LISTEN:2379,reuseaddr,fork /dev/null </dev/null >/dev/null 2>&1
at_boot squatter 'exec socat TCP-LISTEN:6443,reuseaddr,fork /dev/null'
(`+listening(6443)+")\n"+listening(2379))
	c.ssh(t, node, atBoot+`
echo `+c.ssh(t, master, "cat /etc/machine-id")+` >/etc/machine-id
sed -i /localhost/d /etc/hosts
printf '/opt /opt none bind,noexec 0 0' >>/etc/fstab; mount /opt
echo 'iptables -P FORWARD DROP' >/etc/rules; at_boot rules 'sh /etc/rules'
echo 'net.ipv4.conf.all.rp_filter = 1' >>/etc/sysctl.conf; sysctl -p; sysctl net.ipv4.conf.eth0.rp_filter=1
at_boot office 'ip link add eth9 up type bridge; ip address add 192.0.2.2/24 dev eth9; ip route replace default via 192.0.2.1'
timeout 30 sh -c 'until ip route | grep "^default.*eth9"; do sleep 0.1; done'`)

	failed := c.followPreflight(t)
	expectAmong(t, failed, master, "foreign-kubelet", "foreign-runtime", "foreign-etcd", "foreign-etcd-data", "foreign-kubernetes", "foreign-cni",
		"port-taken", "forward-policy")
	expectAmong(t, failed, node, "machine-id-twice", "localhost-unknown", "noexec", "return-path", "package-missing", "forward-policy")
	c.reboot(t, master, node)
	if left := c.findings(t, "FAIL"); len(left) > 0 {
		t.Errorf("after a boot: %+v", left)
	}
	c.ssh(t, node, "cp /bin/true /opt/ && cp /bin/true /opt/drover/ && /opt/drover/true && ! /opt/true && rm /opt/drover/true")
	t.Run("Puppet's firewall module", c.puppetPurges)
}

// puppetPurges: the module deletes Calico's rules, and with the printed advice only those of others.
func (c *cluster) puppetPurges(t *testing.T) {
	const host = "kube-node-1"
	c.ssh(t, host, "apt-get install -y --no-install-recommends puppet-module-puppetlabs-firewall")
	// It returns the rules that are left, and leaves the catalog where an agent does.
	purge := func(manifest string) string {
		return c.ssh(t, host, `set -e; iptables -P FORWARD ACCEPT; iptables -F; iptables -X; iptables -N cali-FORWARD
iptables -A cali-FORWARD -m comment --comment cali:vjrMJCRpqwy5oRoX -j RETURN
iptables -A FORWARD -m comment --comment cali:wUHhoiAYhphO9Mso -j cali-FORWARD
iptables -A FORWARD -s 192.0.2.7 -j ACCEPT
rm -rf "$(puppet config print client_datadir)/catalog" # or it would be applied again
puppet apply --catalog_cache_terminus=json --write-catalog-summary -e `+quote(manifest)+` >&2; iptables -S`)
	}
	const chain = "firewallchain { 'FORWARD:filter:IPv4': purge => true, %s }"
	for manifest, mended := range map[string]string{"resources { 'firewall': purge => true }": "%s", fmt.Sprintf(chain, ""): chain} {
		if left := purge(manifest); strings.Contains(left, "-j cali-FORWARD") {
			t.Fatalf("%s purges nothing: %s", manifest, left)
		}
		found := c.findings(t, "FAIL")
		if len(found) != 1 || found[0].ID != "puppet-managed" {
			t.Fatalf("%s: %+v", manifest, found)
		}
		if left := purge(fmt.Sprintf(mended, found[0].command(t))); strings.Count(left, "cali:") != 2 || strings.Contains(left, "192.0.2.7") {
			t.Errorf("after the advice: %s", left)
		}
		if left := c.findings(t, "FAIL"); len(left) > 0 {
			t.Errorf("after the advice: %+v", left)
		}
	}
}
