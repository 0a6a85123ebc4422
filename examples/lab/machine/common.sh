#!/bin/sh
# What every machine of a lab has in common ($1 is its root).
set -eu
root=$1

chroot "$root" useradd --create-home --shell /bin/bash --groups sudo ops
echo 'ops ALL=(ALL) NOPASSWD: ALL' > "$root/etc/sudoers.d/ops"
chmod 0440 "$root/etc/sudoers.d/ops"
install -d -m 0700 -o 1000 -g 1000 "$root/home/ops/.ssh"
install -d -m 0700 "$root/root/.ssh"

# Each machine has host keys and an identity of its own; none come from here.
rm -f "$root"/etc/ssh/ssh_host_* "$root/etc/machine-id" "$root/var/lib/dbus/machine-id"
: > "$root/etc/machine-id"

# The journal outlives a power cycle.
mkdir -p "$root/var/log/journal"
