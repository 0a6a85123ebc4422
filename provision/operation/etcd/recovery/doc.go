// Package recovery implements `drover etcd recover`: etcd has lost its quorum for good or its members differ,
// and one master becomes a cluster of one, with its own data or with those of a backup.
// The other masters then join by `drover apply`.
package recovery
