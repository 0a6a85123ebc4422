set -u; umask 077
export LC_ALL=C
dir=$1 name=$2 keep=$3 days=$4 bin=$5 pki=$6 db=$7 endpoint=$8
ctl() {
	env -i PATH="$PATH" "$bin/etcdctl" --endpoints="$endpoint" --cacert="$pki/ca.crt" --cert="$pki/healthcheck-client.crt" --key="$pki/healthcheck-client.key" "$@"
}
# revision: the one in a line of JSON.
revision() { sed -n 's/.*"revision":\([0-9][0-9]*\).*/\1/p'; }

[ -d "$dir" ] || { (umask 022; mkdir -p -- "${dir%/*}") && mkdir -p -- "$dir"; } || exit 74
rm -f -- "$dir"/.etcd-????????T??????.???Z.* # of runs that were killed
tmp=$dir/.$name
trap 'rm -f -- "$dir"/.etcd-????????T??????.???Z.*' EXIT
trap 'exit 74' HUP INT TERM PIPE

# Whoever is cut off from the others still hands out what it knows, which may be old.
# After it has read through the quorum it knows all that was confirmed before.
# (etcdctl's own check of an etcd's health would fail where there is no room to write, which
# is when a snapshot is wanted most.)
said=$(ctl --command-timeout=$((10 * ${DROVER_FACTOR:-1}))s get --keys-only health 2>&1) || die "a read through etcd's quorum failed: $said"
said=$(ctl --command-timeout=$((10 * ${DROVER_FACTOR:-1}))s endpoint status -w json) || die "its etcd does not tell its revision"
least=$(printf '%s\n' "$said" | revision)
[ -n "$least" ] || die "its etcd does not tell its revision"

size=$(stat -c %s -- "$db") || exit 74
room_beside_etcd "$size" "a snapshot that leaves etcd some takes"

said=$(ctl snapshot save "$tmp" 2>&1) || die "etcdctl could not save it: $said"
size=$(stat -c %s -- "$tmp") || exit 74
# Whole pages, and the digest.
[ $((size % 512)) -eq 32 ] || die "what etcd sent is no whole snapshot: $size bytes"
intact "$tmp" || die "what etcd sent is not what its digest says"
status=$("$bin/etcdutl" snapshot status "$tmp" -w json) || die "etcdutl could not read what etcd sent"
have=$(printf '%s\n' "$status" | revision)
# An etcd that nothing was written to is at 1, and its snapshot at 0.
[ "${have:-0}" -ge "$least" ] || [ "$least" -le 1 ] || die "the snapshot is of revision ${have:-0}, and etcd was at $least before"
sum=$(sha256sum -- "$tmp") || exit 74
sync -- "$tmp" || exit 74
mv -T -- "$tmp" "$dir/$name" || exit 74
prune

echo "@@drover-snapshot@@ status $status"
echo "@@drover-snapshot@@ file $size ${sum%% *}"
echo "@@drover-snapshot@@ end"
