# Several releases may be installed at once. One script starts the server and the others wait
# for it, because downloads start as soon as a copy is announced.
serve() {
  if mkdir "$copies/serving" 2>/dev/null; then
    begin && : >"$copies/serving/ready" && return
    rm -rf -- "$copies/serving"
    return 1
  fi
  i=$((60 * ${DROVER_FACTOR:-1}))
  while [ $((i -= 1)) -ge 0 ]; do
    [ ! -e "$copies/serving/ready" ] || return 0
    [ -d "$copies/serving" ] || break
    sleep 0.1
  done
  echo "nothing listens at $at" >&2
  return 1
}
begin() {
  # Clean up after a run that was killed.
  systemctl stop "$prefix*.service" 2>/dev/null || :
  for old in "${copies%/*}"/*; do [ "$old" = "$copies" ] || rm -rf -- "$old"; done
  if listens "$socket"; then
    echo "$at: Address already in use" >&2
    return 1
  fi
  cat >"$copies/serving/answer" <<'ANSWER'
copies=$1 nonce=$2
refuse() { printf 'HTTP/1.0 404 Not Found\r\nConnection: close\r\n\r\n'; exit; }
# One read, of limited size and time: drover's hosts send a request in one piece.
request=$(timeout "$3" dd bs=2048 count=1 2>/dev/null) || exit 0
method=${request%% *} path=${request#* }
path=${path%% *}
name=${path##*/}
case $name in '' | *[!0-9a-f]*) refuse ;; esac
[ "$method $path" = "GET /$nonce/$name" ] && [ -f "$copies/$name" ] || refuse
printf 'HTTP/1.0 200 OK\r\nContent-Length: %s\r\nConnection: close\r\n\r\n' "$(stat -L -c %s -- "$copies/$name")"
exec cat -- "$copies/$name"
ANSWER
  cat >"$copies/serving/listen" <<'LISTEN'
copies=$1 nonce=$2 at=$3 sshd=$4 patience=$5
[ -z "$sshd" ] || { tail -f /dev/null -s 1 --pid="$sshd"; kill $$; } &
exec systemd-socket-activate --accept --inetd -l "$at" sh "$copies/serving/answer" "$copies" "$nonce" "$patience"
LISTEN
  [ "$sshd" ] || seconds=$alone
  systemd-run --quiet --collect --unit="$unit" --description="Share releases with other hosts for drover" --property=User=nobody --property=NoNewPrivileges=yes \
    --property=IPAddressDeny=any --property=IPAddressAllow="$allow" --property=MemoryMax=64M \
    --property=TasksMax=256 --property=RuntimeMaxSec=$((seconds * ${DROVER_FACTOR:-1})) --property=ExecStopPost="+/bin/rm -rf $copies" --property=ExecStopPost="-+/bin/rmdir ${copies%/*}" \
    sh "$copies/serving/listen" "$copies" "$nonce" "$at" "$sshd" $((5 * ${DROVER_FACTOR:-1})) || return
  i=$((20 * ${DROVER_FACTOR:-1}))
  while [ $((i -= 1)) -ge 0 ]; do
    listens "$socket" && return 0
    sleep 0.1
  done
  journalctl --no-pager -o cat -n 3 -u "$unit" >&2
  systemctl stop "$unit.service"
  return 1
}
offer() { if serve; then echo drover-serves; fi; }
