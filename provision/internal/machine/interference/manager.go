package interference

import (
	"fmt"
	"strings"

	"github.com/droverctl/drover/inventory"
)

// Manager is a tool that manages a host's firewall. It would undo rules of others, so advice uses its own commands.
type Manager string

// The managers that drover knows.
const (
	Firewalld Manager = "firewalld"
	UFW       Manager = "ufw"
)

// AllowPods returns the fix that lets the host forward traffic from and to pods. Network policies still apply.
func (m Manager) AllowPods(c *inventory.Cluster) string {
	if m == UFW {
		return fmt.Sprintf("run `ufw route allow from %[1]s && ufw route allow to %[1]s`", c.PodCIDR)
	}
	// The pods' network in the zone trusted would open the host to pods, and still reject clients.
	// Of an ingress and an egress zone in one call, firewall-cmd takes only the first.
	return fmt.Sprintf("give the pods a zone: run `%s`", strings.Join([]string{
		`f() { firewall-cmd --permanent "$@"; }`,
		"f --new-zone=pods; f --zone=pods --change-source=" + c.PodCIDR.String(), // which takes it out of another zone
		"f --zone=pods --add-port=6443/tcp --add-port=10250/tcp",                 // which pods of other hosts reach through source NAT
		"for p in to-pods from-pods; do f --new-policy=$p; f --policy=$p --set-target=ACCEPT; done",
		"f --policy=to-pods --add-ingress-zone=ANY; f --policy=to-pods --add-egress-zone=pods",
		"f --policy=from-pods --add-ingress-zone=pods; f --policy=from-pods --add-egress-zone=ANY",
		"firewall-cmd --reload",
	}, "; "))
}

// AllowPorts returns the fix that opens TCP ports, now and after a boot. zone is firewalld's.
func (m Manager) AllowPorts(zone string, ports []string) string {
	if m == UFW {
		return fmt.Sprintf("run `ufw allow %s/tcp`", strings.Join(ports, ","))
	}
	// No reload: in version 1 it deletes Calico's rules.
	return fmt.Sprintf("run `firewall-cmd %[1]s && firewall-cmd --permanent %[1]s`", "--zone="+zone+" --add-port="+strings.Join(ports, "/tcp --add-port=")+"/tcp")
}

// AllowPortFrom returns the fix that opens a TCP port to some addresses, now and after a boot.
func (m Manager) AllowPortFrom(zone string, port uint16, addresses []string) string {
	command := fmt.Sprintf("ufw allow from $a to any port %d proto tcp", port)
	if m == Firewalld {
		command = fmt.Sprintf(`for p in '' --permanent; do firewall-cmd $p --zone=%s --add-rich-rule="rule family=ipv4 source address=$a port port=%d protocol=tcp accept"; done`, zone, port)
	}
	return fmt.Sprintf("run `for a in %s; do %s; done`", strings.Join(addresses, " "), command)
}
