# shellcheck disable=SC2046
all() { grep -alsF "DROVER=$1" /proc/[0-9]*/environ | while IFS=/ read -r _ _ pid _; do echo "$pid"; done; }
kill -TERM $(all "$1") 2>/dev/null
for i in 1 2 3 4 5 6 7 8 9 10; do [ "$(all "$1")" ] || exit 0; sleep 0.1; done
kill -KILL $(all "$1") 2>/dev/null
exit 0
