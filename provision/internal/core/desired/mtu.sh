# Felix finds the pods' MTU and writes it into this file, but the CNI plugin makes pods before that, with 1500. VXLAN takes
# 50 bytes.
if [ ! -e /var/lib/calico/mtu ]; then
  link=$(ip -o -4 address show to "$address" | sed -n '1s/^[0-9]*: *\([^ ]*\).*/\1/p')
  if mtu=$(cat "/sys/class/net/$link/mtu" 2>/dev/null); then
    mkdir -p /var/lib/calico
    printf %s $((mtu - 50)) >/var/lib/calico/mtu
  fi
fi
