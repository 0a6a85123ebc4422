# Deletes Calico's chains from legacy iptables. Each table changes at once. The probe looks at filter, so that is last.
set -e
command -v iptables-legacy-save >/dev/null || { echo 'there is no iptables-legacy to delete them with: reboot the host' >&2; exit 1; }
for table in raw mangle nat filter; do
  grep -qx "$table" /proc/net/ip_tables_names || continue
  rules=$(iptables-legacy-save -t "$table")
  printf '%s\n' "$rules" | without_chains | iptables-legacy-restore --wait --noflush
done
