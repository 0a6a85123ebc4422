# What a host is, in sections. Reads only; each section's name is on the line that
# begins it.
now() { date +%s.%N; }

section begin; now

# Between the two readings of the clock, so that its duration does not count as an offset.
section nested; [ -z "$nested" ] || run_nested

section os; cat /etc/os-release 2>/dev/null

system

section sudo; sudolist

if command -v ip >/dev/null 2>&1; then
  section links; ip -o link show
  section addresses; ip -o addr show
  section routes; ip -4 route show table main
  section networkend
fi

section resolv
behind_stub || resolv=/etc/resolv.conf
cat "$resolv" 2>/dev/null

# All at once: each may take its time to fail.
section resolves
for n in $names; do
  { if timeout $((5 * ${DROVER_FACTOR:-1})) getent ahostsv4 "$n" >/dev/null 2>&1; then echo "$n=yes"; else echo "$n=no"; fi; } &
done
wait

section listeners; listeners

storage

section commands
for c in $commands; do if command -v "$c" >/dev/null 2>&1; then echo "$c"; fi; done

section features; features

section needs; (needs) </dev/null 2>/dev/null

section ours
for u in $units; do if ours "$u"; then echo "$u"; fi; done

section units
# shellcheck disable=SC2086
systemctl show --property=Id,LoadState,ActiveState,UnitFileState,FragmentPath -- $units || echo "Silent=systemd does not tell of its units: $(systemctl show --property=Version 2>&1 >/dev/null)"

section foreign; (drop_ins; find_tools; drops) </dev/null 2>/dev/null

section firewall; (firewall) </dev/null 2>/dev/null

section flushes
for f in /etc/nftables.conf /etc/sysconfig/nftables.conf; do
  if grep -qsE '^[[:space:]]*flush[[:space:]]+ruleset[[:space:]]*($|[;#]|ip([^6]|$))' "$f" && systemctl is-enabled --quiet nftables.service 2>/dev/null; then echo "$f"; break; fi
done

section left
for f in /etc/kubernetes/*; do [ -e "$f" ] && echo "kubernetes ${f##*/}"; done
for f in /etc/cni/net.d/*.conf /etc/cni/net.d/*.conflist /etc/cni/net.d/*.json; do [ -e "$f" ] && echo "cni ${f##*/}"; done
[ -e /var/lib/etcd/member ] && echo etcd

section drove
note=/var/lib/drover/cluster.drover
if [ -e "$note" ]; then
  echo member
  while read -r l; do case $l in cluster=*) echo "$l" ;; esac; done <"$note"
fi
if ours etcd.service || [ -e /etc/drover/etcd-join.env ]; then echo etcd; fi
for f in /var/lib/drover /etc/drover /opt/drover/*/*/record.drover /etc/sysctl.d/99-zz-drover.conf /etc/modules-load.d/drover.conf /etc/kubernetes/pki/bundle.drover; do
  if [ -e "$f" ]; then echo began; break; fi
done

section authorities
for f in $authorities; do if [ -e "$note" ] && [ -r "$f" ]; then cat "$f"; fi; done

section finish; now
section end
exit 0
