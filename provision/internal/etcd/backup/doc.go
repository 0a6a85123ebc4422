// Package backup writes and reads backups: a verified snapshot of etcd and the cluster's keys, in one file that is
// encrypted for the operators' public keys.
//
// The file is a tar archive in the format of age (filippo.io/age), so that `age -d | tar x` opens it too. Its entries
// are, in this order: manifest.json; each file of the trust bundle, under keys/ and its path on a master; etcd.db.
// Snapshots are streamed, and the cluster's keys are never written to a disk unencrypted.
package backup
