: drover-etcd-snapshot-describe; set -u
export LC_ALL=C
file=$1 bin=$2
die() { echo "$*" >&2; exit 1; }

# etcdutl does not look at the digest, which is the last 32 bytes.
want=$(tail -c 32 -- "$file" | od -An -v -tx1 | tr -d ' \n')
have=$(head -c -32 -- "$file" | sha256sum)
[ "${have%% *}" = "$want" ] || die "it is not what its digest says"
status=$("$bin/etcdutl" snapshot status "$file" -w json) || die "it is no snapshot"
size=$(stat -c %s -- "$file") && sum=$(sha256sum -- "$file") || exit 74

echo "@@drover-snapshot@@ status $status"
echo "@@drover-snapshot@@ file $size ${sum%% *}"
echo "@@drover-snapshot@@ end"
