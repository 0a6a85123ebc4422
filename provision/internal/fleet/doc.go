// Package fleet owns the SSH connections of one drover run: to hosts, to BIG-IPs, and to cluster members that
// are not in the inventory.
//
// A Reader cannot change a host. A writer requires the fleet lock, which lets only one run at a time change a
// cluster (see package lock). Writes are fenced: a host rejects them once a later holder of the lock has changed
// that host.
package fleet
