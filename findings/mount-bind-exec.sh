#!/bin/sh
# `mount -o bind,exec` of a directory on a noexec file system exits with 0, and leaves it noexec.
# With any restricting option beside it, such as `bind,exec,nodev`, programs run there.
#
# Seen with util-linux 2.38.1, as Debian 12 has it. It matters for the usual exception on a hardened
# host: one directory for programs below an /opt with noexec.
#
# Run it as root on Debian 12. It fails when that changes.
set -eu
[ "${1:-}" = inside ] || exec unshare --mount sh "$0" inside
dir=$(mktemp -d)
trap 'cd /; umount -l "$dir/opt"; rm -rf -- "$dir"' EXIT
cd "$dir"
mkdir opt
mount -t tmpfs -o noexec none opt
apt-get download -qq 'mount=2.38.1*' 'libmount1=2.38.1*' 2>/dev/null
for deb in ./*.deb; do dpkg -x "$deb" .; done
pinned() { LD_LIBRARY_PATH=$dir/usr/lib/x86_64-linux-gnu bin/mount "$@"; }
pinned --version

with() {
  mkdir "opt/$1"
  cp /bin/true "opt/$1"
  pinned -o "$1" "opt/$1" "opt/$1"
  if "opt/$1/true" 2>/dev/null; then echo runs; else echo denied; fi
}
alone=$(with bind,exec)
beside=$(with bind,exec,nodev)
echo "bind,exec: $alone; bind,exec,nodev: $beside"
[ "$alone $beside" = 'denied runs' ]
