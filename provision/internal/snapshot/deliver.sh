set -u; umask 077
export LC_ALL=C
from=$1 top=$2 dir=$2/$3 keep=$4 days=$5 db=$6 spare=$7 writer=$8
name=${from##*/}

# It is not created: it may be on a disk that is not mounted.
[ -d "$top" ] || die "$top is no directory: create it on every master"
[ -d "$dir" ] || mkdir -- "$dir" || exit 74
# Masters may share the directory, so each has its own unfinished file.
tmp=$dir/.copy-of-$writer
rm -f -- "$tmp"
trap 'rm -f -- "$tmp"' EXIT
trap 'exit 74' HUP INT TERM PIPE
if cmp -s -- "$from" "$dir/$name"; then exit 0; fi

size=$(stat -c %s -- "$from") || exit 74
disk=$(stat -c %d -- "$dir") || exit 74
if stat -c %d -- "$db" "$from" / | grep -qxF -e "$disk"; then
	room_beside_etcd "$size" "a copy needs"
else
	room $((size / 1024)) "a copy needs"
fi

cat -- "$from" >"$tmp" && sync -- "$tmp" || exit 74
case $name in
*.db) intact "$tmp" || die "the copy is not what its digest says" ;;
*) cmp -s -- "$from" "$tmp" || die "the copy differs from the backup" ;;
esac
mv -T -- "$tmp" "$dir/$name" || exit 74
prune
exit 0
