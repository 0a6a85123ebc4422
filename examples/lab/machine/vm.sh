#!/bin/sh
# Makes a Debian root ($1) boot under QEMU, with Debian's own kernel.
set -eu
root=$1

# A small initramfs: an emulated processor has to unpack it.
printf 'MODULES=list\nRESUME=none\n' > "$root/etc/initramfs-tools/conf.d/lab"
printf '%s\n' virtio_pci virtio_blk ext4 crc32c_generic >> "$root/etc/initramfs-tools/modules"
chroot "$root" apt-get install --yes --quiet --no-install-recommends linux-image-amd64
printf '/dev/vda2 / ext4 errors=remount-ro 0 0\n/dev/vda1 none swap sw 0 0\n' > "$root/etc/fstab"
chroot "$root" systemctl mask --quiet apt-daily.timer apt-daily-upgrade.timer

# The package unattended-upgrades ships this limit, in a file that wins over the kubelet's.
mkdir -p "$root/usr/lib/systemd/logind.conf.d"
printf '[Login]\nInhibitDelayMaxSec=30\n' > "$root/usr/lib/systemd/logind.conf.d/unattended-upgrades-logind-maxdelay.conf"
