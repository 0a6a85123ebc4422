# shellcheck disable=SC3013

# routes prints the routes into the pod network that are not Calico's (80 is the protocol number of Felix), the
# routing rules that refuse packets, and the links that lead to other hosts' pods and do not forward. A host
# that forwards nowhere is left to the comparison of its sysctls. The exit code of read is ignored: a shell that reads
# byte by byte gets only the first byte of a sysctl.
routes() (
  set -f; IFS='
'
  n=0 devs=''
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
  done
)
off() { v=; read -r v <"$1"; [ "$v" = 0 ]; }

# links prints the links of pods that are down. The link of a new pod is down for a moment, so it looks twice.
links() {
  first=$(down)
  [ "$first" ] && sleep 1 && for l in $(down); do case $first in *" $l "*) echo "obstacle link $l" ;; esac; done
}
down() {
  ask ip -brief link show type veth | while read -r name _ _ flags; do
    case $name$flags in cali*[\<,]UP[,\>]*) ;; cali*) printf ' %s ' "${name%@*}" ;; esac
  done
}

# mounts prints the directories that must be writable and are not, with the options that undo that and their
# mount points. It also prints the data directories in which a running program's database no longer is: something was
# mounted over it, or its disk was unmounted. A database that was deleted or replaced, as by a defragmentation, is not.
mounts() {
  for d in /var/lib/etcd /var/lib/containerd /var/lib/kubelet /var/log/pods; do
    [ -d "$root$d" ] && ! [ -w "$root$d" ] && ask findmnt -rno FS-OPTIONS,VFS-OPTIONS,TARGET -T "$root$d" | tail -n 1 | while read -r fs vfs at; do
      case "$fs, $vfs," in ro,*) echo "obstacle read-only $d remount,rw $at" ;; *' ro,'*) echo "obstacle read-only $d remount,bind,rw $at" ;; esac
    done
  done
  hidden etcd "$etcd" member/snap/db
  hidden containerd "$containerd" io.containerd.metadata.v1.bolt/meta.db
}
hidden() {
  [ "$2" ] || return 0
  for f in "$root/proc/$2/fd"/*; do [ "$f" -ef "$root/var/lib/$1/$3" ] && return; done
  f=$(ask find "$root/proc/$2/fd" -lname "*/$3" -print -quit)
  [ "$f" ] && [ -e "$f" ] && ! [ "$f" -ef "$root/var/lib/$1/$3" ] && echo "obstacle hidden $1"
}

# cni_files prints the first of the files that calico-node installs at its start and that is gone since. It also
# prints the plugin's kubeconfig if its token has expired. That lasts 24 hours, and calico-node renews it by a timer that
# stands still while a machine is suspended.
cni_files() {
  for f in /etc/cni/net.d/10-calico.conflist /etc/cni/net.d/calico-kubeconfig /opt/cni/bin/calico /opt/cni/bin/calico-ipam /var/lib/calico/nodename; do
    [ -e "$root$f" ] || { if felix >/dev/null; then echo "obstacle cni $f"; else no_felix; fi; break; }
  done
  f=/etc/cni/net.d/calico-kubeconfig
  [ -z "$(find "$root$f" -mmin +1440 2>/dev/null)" ] || ! felix >/dev/null || echo "obstacle token $f"
}

obstacles() { routes; links; mounts; cni_files; }
