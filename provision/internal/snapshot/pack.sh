: drover-etcd-snapshot-pack; set -u; umask 077
export LC_ALL=C
from=$1 to=$2 spare=$3
shift 3
dir=${to%/*}
die() { echo "$*" >&2; exit 1; }

[ -d "$dir" ] || mkdir -- "$dir" || exit 74
rm -f -- "$dir"/.etcd-* # of a program that was killed

size=$(stat -c %s -- "$from") || exit 74
avail=$(df --output=avail -k -- "$dir" | tail -n 1) || exit 74
total=$(df --output=size -k -- "$dir" | tail -n 1) || exit 74
need=$((size / 1024 * 2 + 65536 + total / 100 * spare))
[ "$avail" -ge "$need" ] || die "there are $((avail)) KiB left for $dir, and a backup that leaves etcd some takes $need KiB: make room"

"$@" "$from" "$to" || exit
for old in "$dir"/etcd-*.tar.age; do
	[ "$old" = "$to" ] || rm -f -- "$old"
done
