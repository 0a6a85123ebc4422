# shellcheck disable=SC2086
d=$1 e=$2; shift 2
later() { for f in "$d"/*; do n=${f##*/}; case $n in *[!0-9]*) ;; *) if [ "$n" -gt "$e" ]; then echo "drover-outrun: $n" >&2; exit 75; fi ;; esac; done; }
if [ ! -e "$d/$e.alone" ]; then
	[ -d "$d" ] || (umask 022; mkdir -p -- "$d") || exit 74
	[ -e "$d/$e" ] || (umask 077; : >"$d/$e") || exit 74
	later
	for f in "$d"/*; do n=${f##*/} n=${n%.alone}; case $n in *[!0-9]*) ;; *) if [ "$n" -lt "$e" ]; then rm -f -- "$f"; fi ;; esac; done
	old() { grep -aHosE "DROVER_EPOCH=$d/[0-9]+\." /proc/[0-9]*/environ | while IFS=: read -r f v; do v=${v##*/} f=${f#/proc/}; if [ "${v%.}" -lt "$e" ] 2>/dev/null; then echo "${f%%/*}"; fi; done; }
	i=0 p=$(old; old)
	while [ "$p" ]; do
		case $i in
		0) kill -TERM $p 2>/dev/null ;;
		[1-9]) sleep 0.1 ;;
		"$((50 * ${DROVER_FACTOR:-1}))") echo "what an earlier run of drover does here does not end, not even by SIGKILL: processes" $p >&2; exit 74 ;;
		*) kill -KILL $p 2>/dev/null; sleep 0.1 ;;
		esac
		i=$((i + 1)) p=$(old; old)
	done
	(umask 077; : >"$d/$e.alone") || exit 74
fi
later
exec "$@"
