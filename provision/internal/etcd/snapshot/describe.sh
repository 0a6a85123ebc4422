set -u
export LC_ALL=C
file=$1 bin=$2

# etcdutl does not look at the digest.
intact "$file" || die "it is not what its digest says"
status=$("$bin/etcdutl" snapshot status "$file" -w json) || die "etcdutl could not read it"
size=$(stat -c %s -- "$file") && sum=$(sha256sum -- "$file") || exit 74

echo "@@drover-snapshot@@ status $status"
echo "@@drover-snapshot@@ file $size ${sum%% *}"
echo "@@drover-snapshot@@ end"
