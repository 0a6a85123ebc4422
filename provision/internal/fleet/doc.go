// Package fleet owns the SSH connections of a run: to hosts, to BIG-IPs, and to cluster members that are not in the inventory.
//
// A Reader cannot change a host. A writer requires a lease on the fleet lock, and its changes are fenced.
package fleet
