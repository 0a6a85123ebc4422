#!/bin/sh
# Makes a Debian root ($1) behave like Ubuntu Server after `ufw allow ssh; ufw enable`.
set -eu
root=$1

chroot "$root" systemctl enable --quiet systemd-networkd.service systemd-resolved.service ufw.service
ln -sf ../run/systemd/resolve/stub-resolv.conf "$root/etc/resolv.conf"
# ufw tries rules out, which must not reach the firewall of this machine.
unshare --net chroot "$root" ufw allow 22/tcp
sed -i 's/^ENABLED=no/ENABLED=yes/' "$root/etc/ufw/ufw.conf"
