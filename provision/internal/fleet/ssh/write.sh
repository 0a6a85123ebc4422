# shellcheck disable=SC2086
set -eufC; umask 077
count=$1; shift
tmps='' sizes='' secret='' open='' roots='' n=0 IFS='
'
trap 'rm -f -- $tmps' EXIT
trap 'exit 74' HUP INT TERM PIPE
suffix=$(mktemp -u XXXXXXXXXX)
while [ "$n" -lt "$count" ]; do
	n=$((n+1))
	dst=$1 mode=$2 owner=$3 size=$4
	shift 4
	dir=${dst%/*}; dir=${dir:-/}
	[ -d "$dir" ] || (umask 022; mkdir -p -- "$dir")
	tmp=$dir/.drover.${dst##*/}
	set +f # remove temporary files left by a power loss; an earlier writer then fails to rename its own
	for old in "$tmp".??????????; do [ ! -e "$old" ] || rm -f -- "$old"; done
	set -f
	tmp=$tmp.$suffix
	tmps=$tmps$tmp$IFS sizes=$sizes$size$IFS
	head -c "$size" > "$tmp" # only where nothing is: -C
	case $mode in
	0600) secret=$secret$tmp$IFS ;;
	0644) open=$open$tmp$IFS ;;
	*) chmod -- "$mode" "$tmp" ;;
	esac
	if [ "$owner" = root:root ]; then roots=$roots$tmp$IFS; else chown -- "$owner" "$tmp"; fi
	set -- "$@" "$tmp" "$dst"
done
have=$(stat -c %s -- $tmps)
[ "$have$IFS" = "$sizes" ] || { echo "$dst and what came with it: of" $sizes "bytes arrived" $have >&2; exit 74; }
have=$(wc -c)
[ "$have" -eq 0 ] || { echo "$dst: $have bytes too many arrived" >&2; exit 74; }
[ -z "$roots" ] || chown root:root -- $roots
[ -z "$secret" ] || chmod 0600 -- $secret
[ -z "$open" ] || chmod 0644 -- $open
sync -- $tmps
while [ "$#" -gt 0 ]; do
	mv -fT -- "$1" "$2"
	shift 2
done
trap - EXIT
