# Has the network services in $units read their settings, and notes in $record that they have. A restart could take the
# host's address away. networkd.conf counts from the next one, which is when it is needed.
set -e

# takes_any_link succeeds if a file of networkd names no link, and so may match Calico's.
takes_any_link() {
  for f in "$root"/etc/systemd/network/*.network "$root"/run/systemd/network/*.network; do
    if [ "${f##*/}" != 00-drover.network ] && [ -s "$f" ] && ! grep -qE '^(Name=[^*!c]|(Permanent)?MACAddress=)' "$f"; then return 0; fi
  done
  return 1
}

for unit in $units; do
  case $unit:$(systemctl is-active "$unit") in
  *:inactive | *:failed) ;;
  NetworkManager:*) nmcli general reload conf ;; # the unit's own reload also rewrites resolv.conf
  # A reload drops the routes of others from each link whose file was written anew, as netplan's are at each daemon-reload.
  *) if takes_any_link; then systemctl reload "$unit"; fi ;;
  esac
done
umask 022
mkdir -p "${record%/*}"
echo "$settings" >"$record"
