// Package etcd is a client for the upkeep of an etcd cluster: its members and their health, the quorum, changes of
// members, and the room in their databases. A change of members that would lose the quorum is refused.
//
// It does not read or write keys of Kubernetes.
package etcd
