// Package snapshot takes etcd snapshots on a master, whose etcd member must be part of a quorum. Each snapshot
// is verified before it is renamed into place, and only root can read it. Old snapshots are pruned. The data
// leaves the master only through Copy and NewReader, or where the operator has told a Timer to deliver it.
//
// A drover run takes snapshots with a script, because a master may have no binary of drover. A Timer runs in that
// binary, and uses etcd's client.
package snapshot
