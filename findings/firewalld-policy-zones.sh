#!/bin/sh
# Given --add-ingress-zone and --add-egress-zone in one call, firewalld's command adds only the first,
# and prints "success". A policy without an egress zone does nothing. Other options that add
# something, such as --add-port twice, all count.
#
# Seen with firewall-offline-cmd of firewalld 1.3.3, as Debian 12 has it.
#
# Run it as root on Debian or its like. It makes a Debian 12 in a temporary directory, and fails when
# that changes.
set -eu
command -v mmdebstrap >/dev/null || apt-get install -y -q --no-install-recommends mmdebstrap >/dev/null
dir=$(mktemp -d)
trap 'rm -rf -- "$dir"' EXIT
chmod 755 "$dir"
mmdebstrap --quiet --variant=apt --include=firewalld bookworm "$dir/root"
f() { unshare --net chroot "$dir/root" firewall-offline-cmd "$@"; }
[ "$(f --version)" = 1.3.3 ]

f --new-policy=through >/dev/null
said=$(f --policy=through --add-ingress-zone=public --add-egress-zone=dmz)
f --policy=through --add-port=80/tcp --add-port=443/tcp >/dev/null
seen="$said; ingress: $(f --policy=through --list-ingress-zones); egress: $(f --policy=through --list-egress-zones); $(f --policy=through --list-ports)"
echo "$seen"
[ "$seen" = 'success; ingress: public; egress: ; 80/tcp 443/tcp' ]
