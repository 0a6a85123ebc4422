package foreign

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
)

// This file finds the routes, links, mounts and lost files that keep a member's pods from working.

// ObstacleScript returns shell code that prints the lines that Settings.Add reads as obstacles. It only reads, and
// starts four processes on a host that is well. It needs the variables and functions of Script(true), the function
// felix, and in $etcd and $containerd the PIDs of those units if they are active.
func ObstacleScript(pods netip.Prefix) string {
	return "pods=" + pods.String() + "\n" + routes + links + mounts + cniFiles
}

// routes prints the routes into the pod network that are not Calico's (80 is the protocol number of Felix), the
// routing rules that refuse packets, and the links that lead to other hosts' pods and do not forward. A host
// that forwards nowhere is left to the comparison of its sysctls. The exit code of read is ignored: a shell that reads
// byte by byte gets only the first byte of a sysctl.
const routes = `off() { v=; read -r v <"$1"; [ "$v" = 0 ]; }
( set -f; IFS='
'; n=0 devs=
for r in $(ask ip -4 route show table all root "$pods"); do
case "$r " in
*' dev cali'* | *' dev tunl0 '* | *' dev vxlan.calico '* | *' dev wireguard.cali '* | [[:space:]]*) ;;
*' dev '*' proto bird '* | *' dev '*' proto 80 '*)
d=${r#* dev }; d=${d%% *}
case $devs in *"/$d/"*) continue ;; esac; devs=$devs/$d/
off "$root/proc/sys/net/ipv4/conf/$d/forwarding" && ! off "$root/proc/sys/net/ipv4/ip_forward" && echo "obstacle forwarding $d" ;;
*' proto bird '* | *' proto 80 '*) ;;
*) [ $((n += 1)) -le 20 ] && echo "obstacle route $r" ;;
esac
done
for r in $(ask ip -4 rule show); do
case "$r " in *' blackhole '* | *' prohibit '* | *' unreachable '*) echo "obstacle rule $r" ;; esac
done )
`

// links prints the links of pods that are down. The link of a new pod is down for a moment, so it looks twice.
const links = `down() {
ask ip -brief link show type veth | while read -r name _ _ flags; do
case $name$flags in cali*[\<,]UP[,\>]*) ;; cali*) printf ' %s ' "${name%@*}" ;; esac
done
}
first=$(down)
[ "$first" ] && sleep 1 && for l in $(down); do case $first in *" $l "*) echo "obstacle link $l" ;; esac; done
`

// mounts prints the directories that must be writable and are not, with the options that undo that and their
// mount points. It also prints the data directories in which a running program's database no longer is: something was
// mounted over it, or its disk was unmounted. A database that was deleted or replaced, as by a defragmentation, is not.
const mounts = `for d in /var/lib/etcd /var/lib/containerd /var/lib/kubelet /var/log/pods; do
[ -d "$root$d" ] && ! [ -w "$root$d" ] && ask findmnt -rno FS-OPTIONS,VFS-OPTIONS,TARGET -T "$root$d" | tail -n 1 | while read -r fs vfs at; do
case "$fs, $vfs," in ro,*) echo "obstacle read-only $d remount,rw $at" ;; *' ro,'*) echo "obstacle read-only $d remount,bind,rw $at" ;; esac
done
done
hidden() {
[ "$2" ] || return 0
for f in "$root/proc/$2/fd"/*; do [ "$f" -ef "$root/var/lib/$1/$3" ] && return; done
f=$(ask find "$root/proc/$2/fd" -lname "*/$3" -print -quit)
[ "$f" ] && [ -e "$f" ] && ! [ "$f" -ef "$root/var/lib/$1/$3" ] && echo "obstacle hidden $1"
}
hidden etcd "$etcd" member/snap/db
hidden containerd "$containerd" io.containerd.metadata.v1.bolt/meta.db
`

// cniFiles prints the first of the files that calico-node installs at its start and that is gone since. It also
// prints the plugin's kubeconfig if its token has expired. That lasts 24 hours, and calico-node renews it by a timer that
// stands still while a machine is suspended.
const cniFiles = `for f in /etc/cni/net.d/10-calico.conflist /etc/cni/net.d/calico-kubeconfig /opt/cni/bin/calico /opt/cni/bin/calico-ipam /var/lib/calico/nodename; do
[ -e "$root$f" ] || { felix >/dev/null && echo "obstacle cni $f"; break; }
done
f=/etc/cni/net.d/calico-kubeconfig
[ -z "$(find "$root$f" -mmin +1440 2>/dev/null)" ] || ! felix >/dev/null || echo "obstacle token $f"
`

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

// fault judges a line of ObstacleScript. It returns the zero value for a harmless one.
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
