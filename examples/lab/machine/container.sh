#!/bin/sh
# What every machine needs that is a container ($1 is its root).
set -eu
root=$1

# A container has no console to log in on, no file system to check, no kernel
# modules to load and nobody to update it in the background.
for unit in console-getty.service getty@.service systemd-modules-load.service \
    modprobe@.service e2scrub_reap.service e2scrub_all.timer fstrim.timer \
    apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer \
    sys-kernel-debug.mount sys-kernel-tracing.mount; do
  chroot "$root" systemctl mask --quiet "$unit"
done

# Where controllers live in cgroup v1 hierarchies they come up read-only inside
# a container; a kubelet has to write them.
cat > "$root/etc/systemd/system/cgroup-v1-writable.service" <<'UNIT'
[Unit]
Description=Make cgroup v1 controllers writable
DefaultDependencies=no
Before=sysinit.target
ConditionPathIsReadWrite=!/sys/fs/cgroup/cpuset
ConditionPathExists=/sys/fs/cgroup/cpuset

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -eu -c 'for c in /sys/fs/cgroup/*/; do case $c in */systemd/|*/unified/) ;; *) mount -o remount,rw,bind "$c" ;; esac; done'

[Install]
WantedBy=sysinit.target
UNIT
chroot "$root" systemctl enable --quiet cgroup-v1-writable.service

# Network managers wait for udev. All devices but the links belong to the machine that runs the lab.
if [ -e "$root/bin/udevadm" ]; then
  find "$root/lib/udev/rules.d" -name '*.rules' ! -name '*-net-*' ! -name '*-nm-*' -delete
  mkdir -p "$root/etc/systemd/system/systemd-udev-trigger.service.d"
  printf '[Service]\nExecStart=\nExecStart=udevadm trigger --action=add --subsystem-match=net\n' \
    > "$root/etc/systemd/system/systemd-udev-trigger.service.d/links.conf"
fi
