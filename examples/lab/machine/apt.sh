#!/bin/sh
# Gives the image of a host ($1 is its root) an apt repository.
set -eu
root=$1

# What the mirror's apt repository will serve, with all it depends on.
mkdir -p "$root/lab-apt"
# shellcheck disable=SC2046 # a package a word
chroot "$root" sh -eu -c '
  cd /lab-apt
  packages=$(apt-cache depends --recurse --no-recommends --no-suggests --no-conflicts \
    --no-breaks --no-replaces --no-enhances "$@" | grep "^[a-z0-9]" | sort -u)
  apt-get download --quiet $packages
  apt-cache show --no-all-versions $packages > stanzas
' sh $(grep -v '^#' "$(dirname "$0")/apt.packages")

# From here on packages come from the lab's own repository; elsewhere there is
# no way to.
rm -f "$root"/etc/apt/sources.list.d/*
