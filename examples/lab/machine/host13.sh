#!/bin/sh
# Turns a fresh Debian 13 root ($1) into the image of a lab host.
set -eu
root=$1

# They are what every shell finds first, as where a system has them by default.
for program in "$root"/usr/lib/cargo/bin/sudo "$root"/usr/lib/cargo/bin/coreutils/*; do
  ln -s "${program#"$root"}" "$root/usr/local/bin/${program##*/}"
done
