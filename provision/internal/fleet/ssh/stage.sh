set -eu; umask 077
dst=$1 user=$2
dir=${dst%/*}; dir=${dir:-/}
old=$dir/.drover-stage.${dst##*/}
[ -d "$dir" ] || (umask 022; mkdir -p -- "$dir")
rm -rf -- "$old".*
stage=$(mktemp -d -- "$old.XXXXXXXXXX")
trap 'rm -rf -- "$stage"' EXIT
trap 'exit 74' HUP INT TERM PIPE
chown -- "$user" "$stage"
echo "drover-staged: $stage"
cat > /dev/null
