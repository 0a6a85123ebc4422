set -u; umask 077
dir=${2%/*}
mkdir -p -- "$dir" && size=$(stat -c %s -- "$1") || exit 74
room_beside_etcd "$size" "a copy of etcd's database takes"
cp -- "$1" "$dir/.copy" && sync -- "$dir/.copy" && mv -T -- "$dir/.copy" "$2"
