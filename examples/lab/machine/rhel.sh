#!/bin/sh
# Makes a Debian root ($1) behave like a minimal RHEL, which has no tar. dpkg cannot install one without it, so
# `mv /usr/bin/tar.away /usr/bin/tar` stands for `dnf install tar`.
set -eu
mv "$1/usr/bin/tar" "$1/usr/bin/tar.away"
