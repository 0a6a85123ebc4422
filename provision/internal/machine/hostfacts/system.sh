first() { line=; [ -r "$1" ] && IFS= read -r line <"$1"; } # its first line, without a fork
system() {
  section machine
  echo "kernel=$(uname -r)"
  echo "arch=$(uname -m)"
  echo "hostname=$(uname -n)"
  echo "cpus=$(nproc)"
  while read -r k v _; do case $k in
  MemTotal:) echo "memory-kib=$v" ;;
  SwapTotal:) echo "swap-kib=$v" ;;
  esac; done </proc/meminfo
  first /etc/machine-id; echo "machine-id=$line"
  first /sys/class/dmi/id/product_uuid 2>/dev/null; echo "product-uuid=$line"
  # Not by `first`: dash reads a byte at a time, and the kernel hands out a number at once or not at all.
  echo "conntrack-max=$(cat /proc/sys/net/netfilter/nf_conntrack_max 2>/dev/null)"
  first /proc/sys/kernel/random/boot_id; echo "boot-id=$line"
  first /sys/fs/selinux/enforce 2>/dev/null; echo "selinux=$line"
  for f in /usr/bin/puppet /opt/puppetlabs/bin/puppet; do if [ -e "$f" ]; then echo "puppet=$f"; break; fi; done
  echo "login=${SUDO_USER:-$(id -un)}"
  echo "sudo=${SUDO_USER:+yes}"

  section lacks
  for f in $files; do [ -e "$f" ] || echo "$f"; done

  section cgroup; if [ -e /sys/fs/cgroup/cgroup.controllers ]; then echo 2; elif [ -d /sys/fs/cgroup ]; then echo 1; fi
}
