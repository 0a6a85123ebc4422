set -eu; umask 077
mkdir -p -- "$2"
ln -f -- "$1" "$2/"
sync -f -- "$2"
for old in "$2"/etcd-????????T??????.???Z.db; do [ "${old##*/}" = "${1##*/}" ] || rm -f -- "$old"; done
