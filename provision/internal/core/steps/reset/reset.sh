note=/var/lib/drover/cluster.drover
started=/var/lib/drover/started

# Judged once: the evidence goes before the script ends.
mine=
for u in $units; do if ours "$u"; then mine="$mine $u"; fi; done
has() { case " $mine " in *" $1 "*) return 0 ;; esac; return 1; }

# whose: something here can only be drover's, so what has other names may be too.
whose() {
  [ -n "$mine" ] || [ -e "$note" ] || [ -e "$started" ] || [ -n "$(components)" ] ||
    [ -e /etc/sysctl.d/99-zz-drover.conf ] || [ -e /etc/drover/etcd-join.env ] ||
    { [ -n "$with_backups" ] && [ -n "$(backups | left)" ]; }
}

# backups: what is kept when all else goes.
backups() {
  there /var/lib/drover/etcd-snapshots
  if has kube-apiserver.service; then there /var/log/kubernetes/audit; fi
}

# plugins CONTAINERD DIR: those that only some of Calico's images bring. One is Calico's if an image on this host has the same file.
plugins() {
  for p in "$2/bandwidth" "$2/flannel"; do
    for copy in "$1"/io.containerd.snapshotter.*/snapshots/*/fs/opt/cni/bin/"${p##*/}"; do
      if [ -f "$p" ] && [ -f "$copy" ] && [ "$(sha256sum <"$p")" = "$(sha256sum <"$copy")" ]; then echo "$p"; break; fi
    done
  done
}

# data: what our programs made while they ran, by the names they give it.
data() {
  if has kubelet.service; then
    there /etc/kubernetes/kubelet.conf /etc/kubernetes/bootstrap-kubelet.conf \
      /var/lib/kubelet/*_manager_state /var/lib/kubelet/*_pods_state \
      /var/lib/kubelet/graceful_node_shutdown_state /var/lib/kubelet/dra_health_state /var/lib/kubelet/checkpoints /var/lib/kubelet/device-plugins \
      /var/lib/kubelet/image_manager /var/lib/kubelet/pki /var/lib/kubelet/plugins \
      /var/lib/kubelet/plugins_registry /var/lib/kubelet/pod-resources /var/lib/kubelet/pods \
      /var/lib/kubelet/pods-api /var/log/containers /var/log/pods \
      /etc/cni/net.d/10-calico.conflist /etc/cni/net.d/calico-kubeconfig \
      /opt/cni/bin/calico /opt/cni/bin/calico-ipam /opt/cni/bin/host-local \
      /opt/cni/bin/loopback /opt/cni/bin/portmap /opt/cni/bin/tuning \
      /var/lib/calico /var/log/calico /run/calico \
      /var/lib/cni/networks/k8s-pod-network /var/lib/cni/results/k8s-pod-network-* /var/lib/cni/results/cni-loopback-* \
      /etc/systemd/logind.conf.d/99-kubelet.conf
    plugins /var/lib/containerd /opt/cni/bin
  fi
  if has containerd.service; then
    there /var/lib/containerd/io.containerd.* /var/lib/containerd/tmpmounts /var/lib/containerd/images.drover* /run/netns/cni-* \
      /run/containerd/io.containerd.* /run/nri/nri.sock /run/containerd/containerd.sock* /run/containerd/runc /run/containerd/s /run/containerd/fifo
    grep -ls '^# Written by drover' /etc/containerd/certs.d/*/hosts.toml /etc/containerd/certs.d/*/drover-ca.pem # also those that the inventory no longer names
  fi
  if has etcd.service || [ -e /etc/drover/etcd-join.env ]; then there /var/lib/etcd/member /var/lib/etcd/before-recovery-*/keys*; fi
  if [ -e "$note" ]; then there /var/lib/drover/bigip-*.login; fi
  if [ -n "$with_backups" ]; then backups; fi
}

# mounts: what our programs have mounted, by the kernel's names.
mounts() {
  if has kubelet.service; then within /var/lib/kubelet/pods /var/lib/kubelet/plugins /run/calico; fi
  if has containerd.service; then within /run/containerd/io.containerd.* /var/lib/containerd/tmpmounts; below /run/netns | grep /cni-; fi
}
within() { for d; do parts "$d"; done | while read -r part; do case $part in */) ;; *) [ -L "$part" ] || below "$part" ;; esac; done; }

# nearby: the parents and parts of the data that an operator may have placed.
nearby() {
  there /var/lib/containerd /var/lib/drover /var/lib/etcd /var/lib/etcd/member/wal /var/lib/kubelet
  if [ -n "$with_backups" ]; then there /var/log/kubernetes /var/lib/drover/etcd-snapshots/backup; fi
}

shims() { find /proc -mindepth 2 -maxdepth 2 -name exe -lname '/opt/drover/containerd/*/containerd-shim*' 2>/dev/null | cut -d/ -f3; }

# processes: shims, and what they run. Containers outlive their shims.
processes() {
  if has kubelet.service || has containerd.service; then
    shims
    if ! grep -qs kubepods /proc/self/cgroup; then # else this host is a pod itself
      grep -ls kubepods /proc/[0-9]*/cgroup | cut -d/ -f3
    fi
  fi
}

# chains: without_chains, for the kubelet's and those of kube-proxy's mode iptables.
chains() {
  if has kube-proxy.service; then without_chains KUBE-; else without_chains KUBE-IPTABLES-HINT KUBE-KUBELET-CANARY KUBE-FIREWALL; fi
}

# cgroups: the kubelet's, of either driver and version.
cgroups() {
  if has kubelet.service && ! grep -qs kubepods /proc/self/cgroup; then
    for g in /sys/fs/cgroup /sys/fs/cgroup/*; do [ -L "$g" ] || there "$g/kubepods" "$g/kubepods.slice"; done
  fi
}

# unseen: the programs that are missing to look for what Calico may have left in the kernel.
unseen() {
  has kubelet.service || return 0
  for x in ip iptables-nft-save ipset $(! grep -qs . /proc/net/ip_tables_names || echo iptables-legacy-save); do
    command -v "$x" >/dev/null || echo "unseen $x"
  done
}

# network: links, routes, tables and sets, one a line as the command that shows it.
network() {
  if ! has kubelet.service && ! has kube-proxy.service; then return; fi
  there /sys/class/net/cali* /sys/class/net/vxlan.calico | sed 's|.*/|link |'
  for c in $cidrs; do for by in bird 80; do ip route show proto $by root "$c" 2>/dev/null; done | sed "s|^|route |"; done # 80 is Felix
  for t in 'ip kube-proxy' 'ip6 kube-proxy' 'ip calico' 'ip6 calico'; do
    # shellcheck disable=SC2086
    if nft list table $t >/dev/null 2>&1; then echo "table $t"; fi
  done
  for x in iptables-nft ip6tables-nft iptables-legacy ip6tables-legacy; do
    n=$($x-save 2>/dev/null | chains | grep -c '^-X')
    if [ "${n:-0}" -gt 0 ]; then echo "chains $x $n"; fi
  done
  ipset list -n 2>/dev/null | grep '^cali' | sed 's/^/set /'
}

components() { for r in /opt/drover/*/*/record.drover; do if [ -e "$r" ]; then r=${r#/opt/drover/}; echo "${r%%/*}"; fi; done | sort -u; }

traces() {
  for u in $mine; do echo "unit $u"; done
  # shellcheck disable=SC2086
  if whose; then there $files | sed 's/^/file /'; fi
  components | sed 's/^/component /'
  data | left | sed 's/^/data /'
  if whose; then { nearby; data; } | where | sed 's/^/place /'; fi
  mounts | sed 's/^/mount /'
  network | sed 's/^/network /'
  cgroups | sed 's/^/data /'
  there "$note" "$started" | sed 's/^/note /'
  there "${note%/*}/lock" "${note%/*}/epoch" "${note%/*}/history" | left | sed 's/^/lock /'
  shims | sed 's/^/container /'
  if [ -z "$with_backups" ]; then backups | left | sed 's/^/kept /'; fi
}

fail() { echo "$1" >&2; failed=1; }

stop() {
  # shellcheck disable=SC2086
  if [ -n "$mine" ]; then
    systemctl disable --quiet $mine 2>/dev/null
    # etcd last: without it the API server takes over a minute to end.
    # shellcheck disable=SC2046
    systemctl stop $(for u in $mine; do [ "$u" = etcd.service ] || echo "$u"; done) 2>/dev/null
    if has etcd.service; then systemctl stop etcd.service 2>/dev/null; fi
    for u in $mine; do # of a systemd that does not answer nothing is known
      case $(systemctl is-active "$u") in inactive | failed | unknown) ;; *) fail "$u does not stop" ;; esac
    done
  fi
  tries=0
  while p=$(processes) && [ -n "$p" ]; do
    # shellcheck disable=SC2086,SC2116 # echo joins the lines
    if [ $((tries += 1)) -gt $((100 * ${DROVER_FACTOR:-1})) ]; then fail "processes of containers that do not end: $(echo $p)"; break; fi
    # shellcheck disable=SC2086
    kill -9 $p 2>/dev/null
    sleep 0.1
  done
  mounts | while read -r at; do
    # shellcheck disable=SC2059 # the kernel writes a space as \040
    at=$(printf "$(printf %s "$at" | sed 's/%/%%/g')")
    umount "$at" 2>/dev/null || umount -l "$at"
  done
}

unnetwork() {
  network | while read -r kind what; do
    # shellcheck disable=SC2086
    case $kind in
    link) ip link delete "$what" ;;
    table) nft delete table $what ;;
    chains) ${what%% *}-save | chains | ${what%% *}-restore --noflush ;;
    esac
  done
  for c in $cidrs; do for by in bird 80; do ip route flush proto $by root "$c" 2>/dev/null; done; done
  ipset list -n 2>/dev/null | grep '^cali' | while read -r s; do ipset destroy "$s"; done
}

wipe() {
  failed=
  if ! whose; then return 0; fi
  stop
  if [ -n "$failed" ]; then return 1; fi
  if has kubelet.service || has kube-proxy.service; then unnetwork; fi
  unseen
  data | while read -r p; do erase "$p"; done
  case $(cgroups) in *.slice*) systemctl stop kubepods.slice 2>/dev/null ;; esac
  for g in $(cgroups); do find "$g" -depth -type d -delete; done
  left=$(data | left; mounts; network; processes; cgroups)
  # shellcheck disable=SC2086,SC2116
  if [ -n "$left" ]; then fail "could not be removed: $(echo $left)"; return 1; fi

  # Nothing that needs the evidence is left.
  for c in $(components); do
    for r in "/opt/drover/$c"/*/record.drover; do rm -rf -- "${r%/*}"; done
    rm -rf -- "/opt/drover/$c/current" "/opt/drover/$c/.current" "/opt/drover/$c/.partial" "/opt/drover/$c/.record" "/opt/drover/$c/.sent" "/opt/drover/$c/.image"
    rmdir "/opt/drover/$c" 2>/dev/null
  done
  # shellcheck disable=SC2086
  rm -f -- $files
  for u in $mine; do rm -f -- "/etc/systemd/system/$u"; done
  systemctl daemon-reload
  # shellcheck disable=SC2086
  systemctl reset-failed $mine 2>/dev/null
  for u in $mine; do rm -f -- "$started/$u.drover"; done
  # shellcheck disable=SC2086
  rmdir -- $dirs 2>/dev/null
  rmdir "$started" 2>/dev/null
  # The last thing to go: until then the host says whose it is.
  rm -f -- "$note"
  rmdir "${note%/*}" 2>/dev/null
  return 0
}
