# features prints whether each of $modules is there: loaded, built in, or on the disk. Where none of that can be seen,
# as in a container, it is not known.
features() {
  dir=$root/lib/modules/$(uname -r) absent=unknown listed='' loadable=
  if [ -r "$dir/modules.dep" ] && [ -r "$dir/modules.builtin" ]; then
    absent=no
    names="^[^:]*/($(echo "$modules" | tr ' ' '|'))\\.ko"
    loadable=$(grep -oE "$names" "$dir/modules.dep") listed=$loadable$(grep -oE "$names" "$dir/modules.builtin")
  elif grep -qs . "$root/proc/modules" && [ ! -e "$root/run/systemd/container" ]; then
    absent=removed
  fi
  for m in $modules; do
    case $loadable in *"/$m.ko"*) blocked "$m" ;; esac # also if it is loaded: it would be gone after the next boot
    if [ -d "$root/sys/module/$m" ] || case $m in
      overlay) grep -qw overlay "$root/proc/filesystems" ;;
      nf_conntrack) [ -e "$root/proc/sys/net/netfilter/nf_conntrack_max" ] ;;
      *) false ;;
      esac
    then echo "$m=yes"; continue; fi
    case $listed in
    *"/$m.ko"*) echo "$m=yes" ;;
    *) if [ "$m $absent" = 'overlay unknown' ]; then echo "$m=no"; else echo "$m=$absent"; fi ;;
    esac
  done
  if [ -w "$root/proc/sys/net/ipv4/ip_forward" ]; then echo ip_forward=yes; else echo ip_forward=no; fi
}

# blocked MODULE prints the file that keeps it from being loaded, as hardening guides have it.
blocked() {
  for f in "$root"/etc/modprobe.d/*.conf; do
    [ -f "$f" ] || continue
    while read -r verb name program _ || [ "$verb" ]; do
      case "$verb $name ${program##*/}" in "install $1 false" | "install $1 true" | "blacklist $1 ") echo "blocked:$1=${f#"$root"}"; return ;; esac
    done <"$f"
  done
}

# needs prints what else programs rely on, and the host lacks.
needs() {
  getconf GNU_LIBC_VERSION
  if grep -qsx 1 "$root/proc/sys/crypto/fips_enabled"; then echo fips; fi
  # Not getent: pods in the host's network get a copy of this file, and nothing else.
  grep -qsiE '^[[:space:]]*127\.[^#]*[[:space:]]localhost([[:space:]#]|$)' "$root/etc/hosts" || echo no-localhost
  for c in $base; do command -v "$c" >/dev/null || echo "missing $c"; done
  for p in /opt/drover /opt/cni /var/lib/kubelet; do
    d=$root$p
    [ "$p" != /opt/cni ] || [ ! -e "$d/bin" ] || p=$p/bin d=$d/bin
    while [ ! -e "$d" ]; do d=${d%/*}; d=${d:-/}; done
    # Not `findmnt -T`: its last line may be a mount that another one hides.
    id=$(sed -n 's/^mnt_id:[[:space:]]*//p' /proc/self/fdinfo/3 3<"$d")
    if grep -qE "^$id ([^ ]+ ){4}[^ ]*,noexec" /proc/self/mountinfo; then echo "noexec $p"; fi
  done
  # The higher of a link's value and that of "all" counts; 1 is strict.
  read -r all <"$root/proc/sys/net/ipv4/conf/all/rp_filter"
  for d in "$root"/proc/sys/net/ipv4/conf/*; do
    read -r own <"$d/rp_filter"
    case ${d##*/}:$all$own in all:* | default:* | lo:* | cali* | vxlan.calico:*) ;; *:01 | *:1[01]) echo "strict ${d##*/}" ;; esac
  done
  host_services
}
