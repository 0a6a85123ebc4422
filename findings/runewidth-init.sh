#!/bin/sh
# github.com/mattn/go-runewidth v0.0.26 and v0.0.27 compute the width of every Unicode code point
# in init(). Each program that links the package pays for that at each start, whether it measures
# text or not: about 50 ms and 2 MB, against 0.3 ms with v0.0.25. v0.0.28 no longer does it.
#
# github.com/charmbracelet/x/ansi v0.11.9 requires v0.0.27, so a program can get this without
# naming the package. Require v0.0.28 or later in go.mod.
#
# It builds an empty program with each version in a temporary directory, and fails unless v0.0.27
# takes at least twenty times as long to initialize as the versions around it.
set -eu
dir=$(mktemp -d)
trap 'chmod -R u+w "$dir"; rm -rf -- "$dir"' EXIT
cd "$dir"
export GOMODCACHE="$dir/modules"
printf 'package main\n\nimport _ "github.com/mattn/go-runewidth"\n\nfunc main() {}\n' >main.go
go version
for version in v0.0.25 v0.0.27 v0.0.28; do
	rm -f go.mod go.sum
	go mod init empty 2>/dev/null
	go get "github.com/mattn/go-runewidth@$version" 2>/dev/null
	go build -o empty .
	for _ in 1 2 3 4 5; do
		GODEBUG=inittrace=1 ./empty 2>&1 | awk '$2 ~ /go-runewidth$/ { print $5 }'
	done | sort -g | head -n 1 >"$version"
	echo "$version: init takes $(cat "$version") ms, the least of five starts"
done
awk -v before="$(cat v0.0.25)" -v slow="$(cat v0.0.27)" -v after="$(cat v0.0.28)" \
	'BEGIN { exit !(slow > 20 * before && slow > 20 * after) }'
