#!/bin/sh
# With BIRD 1.6.8 (Debian 12; Calico's BIRD is a fork of 1.6.8), the column "since" of
# `show protocols` is not constant for a protocol whose state does not change. From one answer to
# the next it moves back and forth by a second, depending on when in a second BIRD is asked.
#
# A script that restarts a BGP session and waits for "since" to change takes the old session for
# the new one. Treat times that are a second apart as the same.
#
# Run it on Debian 12. It unpacks the package in a temporary directory, and fails when BIRD does
# something else.
set -eu
dir=$(mktemp -d)
pid=
trap '[ -z "$pid" ] || kill "$pid"; rm -rf -- "$dir"' EXIT
cd "$dir"
apt-get download -qq 'bird=1.6.8-2.1*' 2>/dev/null
dpkg-deb -x bird_*.deb .
printf 'router id 192.0.2.1;\nprotocol device {}\n' >bird.conf
usr/sbin/bird --version
usr/sbin/bird -f -c bird.conf -s bird.ctl &
pid=$!
for _ in $(seq 70); do
	sleep 1.03 # so that the questions fall on all parts of a second
	usr/sbin/birdc -s bird.ctl show protocols 2>/dev/null | awk '$1 == "device1" { print $4, $5 }'
done >seen
echo "state and since of one protocol, in 70 answers:"
sort seen | uniq -c
changes=$(($(uniq seen | wc -l) - 1))
echo "the time changed $changes times"
[ "$(cut -d' ' -f1 seen | sort -u)" = up ]
[ "$(sort -u seen | wc -l)" = 2 ]
[ "$changes" -ge 2 ]
