# get ARGUMENT… runs curl with the Authorization $login, and trusts $ca besides the system's CAs. The login goes
# through a pipe, because all users can see arguments. curl does not pass it on to another host.
get() (
  if [ "$ca" ]; then
    trusted=$(mktemp) || exit
    trap 'rm -f "$trusted"' EXIT
    { printf '%s\n' "$ca"; cat /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt 2>/dev/null || :; } >"$trusted"
    set -- --cacert "$trusted" "$@"
  fi
  set -- --silent --show-error --location --connect-timeout $((10 * ${DROVER_FACTOR:-1})) "$@"
  if [ "$login" ]; then
    printf 'header = "Authorization: %s"\n' "$login" | curl --config - "$@"
  else
    curl "$@"
  fi
)
