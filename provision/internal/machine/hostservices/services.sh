# has_stub FILE succeeds if a resolv.conf names a server on the loopback link, which pods cannot ask.
has_stub() {
  [ -r "$root$1" ] || return 1
  while read -r k v _ || [ "$k" ]; do
    case "$k $v" in 'nameserver 127.'* | 'nameserver ::1') return 0 ;; esac
  done <"$root$1"
  return 1
}

# behind_stub sets $resolv to the file with the servers that the host's stub asks. It fails without a known stub.
behind_stub() {
  has_stub /etc/resolv.conf || return 1
  for resolv in /run/systemd/resolve/resolv.conf /run/NetworkManager/no-stub-resolv.conf; do
    if [ -r "$root$resolv" ] && ! has_stub "$resolv"; then return 0; fi
  done
  return 1
}

# host_services starts no process. A network service that is stopped for a moment still counts.
host_services() {
  if behind_stub; then echo "service resolv $resolv"; fi
  if [ -e "$root/usr/sbin/NetworkManager" ]; then echo 'service NetworkManager'; fi
  if [ -e "$root/run/systemd/netif/state" ] || [ -L "$root/etc/systemd/system/dbus-org.freedesktop.network1.service" ] ||
    [ -e "$root/etc/systemd/network/00-drover.network" ]; then echo 'service networkd'; fi
  for d in etc run usr/local/lib usr/lib; do
    for f in "$root/$d/systemd/logind.conf" "$root/$d/systemd/logind.conf.d"/*.conf; do
      case $f in */zz-drover.conf | */99-kubelet.conf) continue ;; esac
      [ -f "$f" ] || continue
      while IFS='= ' read -r k v || [ "$k" ]; do
        if [ "$k" = InhibitDelayMaxSec ]; then echo "service delay $v"; fi
      done <"$f"
    done
  done
}
