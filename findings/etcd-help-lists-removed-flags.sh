#!/bin/sh
# `etcd --help` of etcd 3.7.4 lists --discovery and --discovery-proxy, and says of both that they
# will be decommissioned in v3.8. The same program refuses them as not defined, and exits with 2.
#
# So its help does not show whether a command line survives the upgrade from 3.6. What does is to
# start it with each flag and --version.
#
# It needs Go. It compiles etcd in a temporary directory, and fails when that does something else.
set -eu
dir=$(mktemp -d)
trap 'rm -rf -- "$dir"' EXIT
cd "$dir"
go mod init example.invalid/finding 2>/dev/null
go get go.etcd.io/etcd/server/v3@v3.7.4 2>/dev/null
CGO_ENABLED=0 go build -mod=mod -trimpath -gcflags=all=-dwarf=false -o etcd go.etcd.io/etcd/server/v3
./etcd --version | grep -x 'etcd Version: 3.7.4'
for flag in discovery discovery-proxy; do
	./etcd --help 2>/dev/null | grep -A1 -e "^  --$flag " | grep 'decommissioned in v3.8'
	code=0
	./etcd "--$flag=https://example.invalid" --version >said 2>&1 || code=$?
	grep -x "flag provided but not defined: -$flag" said
	echo "exit $code"
	[ "$code" = 2 ]
done
