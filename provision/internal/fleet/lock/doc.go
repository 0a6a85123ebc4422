// Package lock implements the fleet lock, which lets only one drover run at a time change a cluster's hosts.
//
// A claim is a small file on a master, named after its epoch. The run with claims on a majority of the masters holds the lock,
// and each new holder has a higher epoch. A claim expires after its TTL by the master's own clock; clocks of different machines
// are never compared. The holder renews its lease, and stops all changes when the lease may have expired.
//
// The epoch is also a fencing token. Each host stores the highest epoch that changed it, and rejects changes from a run that has
// lost the lock (see ssh.Fence).
//
// Masters that are empty or reverted have forgotten epochs, so a new lock also starts above those of the hosts that the run has
// read. Only claims decide who holds the lock, so a higher start does not take it from a holder. The epoch of a lease never changes.
package lock
