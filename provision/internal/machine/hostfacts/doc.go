// Package hostfacts gathers general facts about a host: operating system, clock, network, disks, listening sockets and leftovers of
// other clusters. Package probe, in contrast, reads the resources that drover manages.
//
// A survey is one read-only script and one round trip. It needs POSIX sh, coreutils, find and systemd. ip and getent are
// optional; without them the corresponding facts are unknown.
package hostfacts
