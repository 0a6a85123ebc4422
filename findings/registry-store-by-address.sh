#!/bin/sh
# With go-containerregistry 0.22.1, the library of crane, no layer can be read from a registry that
# redirects to its store by a private IP address, as docker-registry 2.8.2 does for an object store
# that is configured by address. That holds although the registry itself is at a private address.
# The manifest can be read, and curl gets the layer. The same store works by a name.
#
# So a company's registry that serves its hosts can fail for the tools that copy its images:
#   SSRF protection: redirect from "127.0.0.1" to private/link-local host "127.0.0.2" denied
#
# Run it on Debian 12 with Go, curl and python3. It works in a temporary directory, and fails when
# the library does something else.
set -eu
dir=$(mktemp -d)
pids=
# shellcheck disable=SC2086
trap '[ -z "$pids" ] || kill $pids; rm -rf -- "$dir"' EXIT
cd "$dir"
apt-get download -qq 'docker-registry=2.8.2*' 2>/dev/null
dpkg-deb -x docker-registry_*.deb .
cat >main.go <<'END'
package main

import (
	"fmt"
	"io"
	"os"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

func must[T any](v T, err error) T {
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	return v
}

func main() {
	tag := must(name.NewTag(os.Args[1]))
	must(0, remote.Write(tag, must(random.Image(100, 1))))
	layer := must(must(remote.Image(tag)).Layers())[0]
	fmt.Println(must(layer.Digest()))
	fmt.Println("read", must(io.Copy(io.Discard, must(layer.Compressed()))), "bytes")
}
END
go mod init finding 2>/dev/null
go get github.com/google/go-containerregistry@v0.22.1 2>/dev/null
go build -mod=mod -o roundtrip . 2>/dev/null
mkdir store
python3 -m http.server 25080 --directory store --bind 127.0.0.2 >/dev/null 2>&1 &
pids=$!
python3 -m http.server 25080 --directory store --bind 127.0.0.1 >/dev/null 2>&1 &
pids="$pids $!"
port=25000
for store in localhost 127.0.0.2; do
	port=$((port + 1))
	echo "{version: 0.1, http: {addr: '127.0.0.1:$port'}, storage: {filesystem: {rootdirectory: $dir/store}},
  middleware: {storage: [{name: redirect, options: {baseurl: 'http://$store:25080'}}]}}" >"$store.yaml"
	usr/bin/docker-registry serve "$store.yaml" >/dev/null 2>&1 &
	pids="$pids $!"
	for url in "127.0.0.1:$port/v2/" "$store:25080"; do curl -fs --retry 20 --retry-connrefused --retry-delay 1 -o /dev/null "http://$url"; done
	echo "the store at $store:"
	./roundtrip "127.0.0.1:$port/app$port:1" | tee "$store.out"
	curl -fsSL -o /dev/null "http://127.0.0.1:$port/v2/app$port/blobs/$(head -n 1 "$store.out")"
	echo "curl gets the layer"
done
grep -q '^read ' localhost.out
grep -q 'private/link-local host "127.0.0.2" denied' 127.0.0.2.out
