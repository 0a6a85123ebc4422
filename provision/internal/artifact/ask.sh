# Asks whether this host can download $url. If not, it prints "$number STATUS WORDS"; STATUS is 000 without an answer.
(
  command -v curl >/dev/null || exit 0
  case $proxy in
  '') ;;
  none) export no_proxy='*' ;;
  systemd) # containerd gets that of all services
    unset http_proxy https_proxy no_proxy HTTPS_PROXY NO_PROXY
    set -f
    for v in $(systemctl show-environment 2>/dev/null | grep -iE '^(https?|no)_proxy='); do export "${v?}"; done ;;
  *) export http_proxy="$proxy" https_proxy="$proxy" no_proxy= ;;
  esac
  try() {
    said=$(get --max-time $((30 * ${DROVER_FACTOR:-1})) --max-filesize "$most" --header "Accept: $accept" --write-out '\n%{http_code}' "$@" 2>&1 </dev/null |
      tr -c '[:print:]\n' ' ')
    status=$(printf '%s\n' "$said" | tail -n 1)
    case $status in 200 | 206) ;; *) return 1 ;; esac
  }
  part() { printf '%s\n' "$challenge" | sed -n "s/.*$1=\"\([^\"]*\)\".*/\1/p"; }
  refused() { echo "$number $status $(printf '%s\n' "$said" | sed '$d' | head -c 2000 | tr '\n' ' ')"; exit 0; }

  most=0
  try --head "$url" && exit 0
  [ "$status" != 000 ] || refused
  challenge=$(printf '%s\n' "$said" | sed -n 's/^www-authenticate: *bearer *//Ip' | tail -n 1)
  most=65536
  if [ "$status" = 401 ] && [ "$image" ] && [ "$(part realm)" ]; then # the login is for a token service
    set -- --get --data-urlencode "service=$(part service)" --proto "=https,${url%%:*}"
    [ -z "$(part scope)" ] || set -- "$@" --data-urlencode "scope=$(part scope)"
    try "$@" --url "$(part realm)" || refused
    login="Bearer $(printf '%s\n' "$said" | sed -n 's/.*"\(access_\)\{0,1\}token" *: *"\([A-Za-z0-9._~+/=-]*\)".*/\2/p' | head -n 1)"
    try --head "$url" && exit 0
  fi
  try --range 0-0 "$url" || refused # only GET brings the server's words, and some servers refuse HEAD
)
