#!/bin/sh
# With systemd 252 (Debian 12), `systemctl show -p NeedDaemonReload UNIT` says "no" after a
# drop-in was written into a directory UNIT.d that did not exist at the last reload. The same
# file in a directory that existed makes it say "yes". Both take effect at the next reload.
#
# So the flag misses the first drop-in of a unit, which is the usual case: what a unit will run
# after the next boot can differ while systemd reports nothing. List the drop-in directories.
#
# Run it as root on Debian or its like. It makes a Debian 12 in a temporary directory, starts a
# user instance of its systemd, and fails when that does something else.
set -eu
[ "$(id -u)" = 0 ] || { echo "run it as root" >&2; exit 1; }
command -v mmdebstrap >/dev/null || apt-get install -y -q --no-install-recommends mmdebstrap >/dev/null
dir=$(mktemp -d)
trap 'rm -rf -- "$dir"' EXIT
mmdebstrap --quiet --variant=essential --include=systemd bookworm "$dir/root"
cat >"$dir/root/try" <<'TRY'
set -eu
mount -t proc proc /proc
mount -t tmpfs tmpfs /run
mount -t sysfs sysfs /sys
mount -t cgroup2 cgroup2 /sys/fs/cgroup
group=/sys/fs/cgroup/finding-$$-$(date +%s)
mkdir "$group"
export XDG_RUNTIME_DIR=/run/user HOME=/root
units=/root/.config/systemd/user
mkdir -p /run/systemd/system /run/user "$units/old.service.d"
for name in old new; do
	printf '[Service]\nExecStart=/bin/sleep 600\n' >"$units/$name.service"
done
sh -c 'echo $$ >"$0/cgroup.procs" && exec /lib/systemd/systemd --user' "$group" 2>/dev/null &
trap 'kill $!; wait; find "$group" -depth -type d -exec rmdir {} +' EXIT
for _ in $(seq 100); do systemctl --user start old new 2>/dev/null && break || sleep 0.2; done
mkdir "$units/new.service.d"
for name in old new; do
	printf '[Unit]\nDescription=changed\n' >"$units/$name.service.d/a.conf"
done
show() { systemctl --user show -P "$1" "$2"; }
flags="$(show NeedDaemonReload old) $(show NeedDaemonReload new)"
systemctl --user daemon-reload
echo "$flags $(show Description old) $(show Description new)"
TRY
version=$(chroot "$dir/root" dpkg-query --show --showformat '${Version}' systemd)
seen=$(unshare --mount --pid --fork chroot "$dir/root" sh /try)
echo "systemd $version: NeedDaemonReload with an old and a new directory, then both descriptions: $seen"
case $version in 252.*) ;; *) exit 1 ;; esac
[ "$seen" = "yes no changed changed" ]
