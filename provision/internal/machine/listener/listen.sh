# What a look that was killed has left.
systemctl stop "$prefix*.service" 2>/dev/null
set --
for a in $addresses; do set -- "$@" -l "$a"; done
systemd-run --quiet --collect --unit="$unit" --description="Listen for drover's preflight" --property=RuntimeMaxSec="$seconds" systemd-socket-activate "$@" sleep "$seconds" || return
i=$((20 * ${DROVER_FACTOR:-1}))
while [ $((i -= 1)) -ge 0 ]; do
  missing=
  for socket in $sockets; do listens "$socket" || missing=yes; done
  [ "$missing" ] || return 0
  sleep 0.1
done
journalctl --no-pager -o cat -n 3 -u "$unit" >&2
systemctl stop "$unit.service"
return 1
