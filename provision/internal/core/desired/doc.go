// Package desired computes the wanted state of a cluster from its inventory: all files, certificates, binaries,
// systemd units and API objects, with their dependencies. Computing these resources does no I/O.
package desired
