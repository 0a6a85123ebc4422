certificates() {
  c=
  while read -r l || [ "$l" ]; do
    case $l in
    -----BEGIN?CERT*) c='-----BEGIN CERTIFICATE-----' ;;
    -----END?CERT*) [ -z "$c" ] || printf '%s\n' "$c" '-----END CERTIFICATE-----'; c= ;;
    -----END*KEY-----*) echo '(key)'; c= ;;
    *[-@\>]*) c= ;;
    *) c="${c:+$c
$l}" ;;
    esac
    l=
  done <"$1"
}
