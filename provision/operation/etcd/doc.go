// Package etcd groups the operations on etcd's data, one package each. etcd's client and the formats of snapshots and
// backups are in provision/internal/etcd.
package etcd
