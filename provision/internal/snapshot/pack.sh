set -u; umask 077
export LC_ALL=C
from=$1 to=$2 spare=$3 keep=$4
shift 4
dir=${to%/*}

[ -d "$dir" ] || mkdir -- "$dir" || exit 74
rm -f -- "$dir"/.etcd-* # of a program that was killed

size=$(stat -c %s -- "$from") || exit 74
room_beside_etcd "$size" "a backup that leaves etcd some takes"

"$@" "$from" "$to" || exit
[ "$keep" != all ] || exit 0
for old in "$dir"/etcd-*.tar.age; do
	[ "$old" = "$to" ] || rm -f -- "$old"
done
