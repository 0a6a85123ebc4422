# Opens 16 connections at once, which the BIG-IP spreads over its next hops, and prints an exit code for each.
# It uses bash, as a BIG-IP's sshd may forbid forwarding. If one fails, only a second round counts: a pod may just
# have ended.
round() {
  for _ in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16; do
    # shellcheck disable=SC2016
    { timeout $((2 * ${DROVER_FACTOR:-1})) bash -c ': <"/dev/tcp/$0/$1"' "$address" "$port" >/dev/null 2>&1; echo $?; } &
  done </dev/null
  wait
}
set +e
codes=$(round)
case $codes in *[1-9]*) sleep 1; codes=$(round) ;; esac
echo "$codes"
