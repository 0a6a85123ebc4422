# Has the network services in $units read their settings, and notes in $record that they have. A restart could take the
# host's address away. networkd.conf counts from the next one, which is when it is needed.
set -e
for unit in $units; do
  case $(systemctl is-active "$unit") in inactive | failed) ;; *) systemctl reload "$unit" ;; esac
done
umask 022
mkdir -p "${record%/*}"
echo "$settings" >"$record"
