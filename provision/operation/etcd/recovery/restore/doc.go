// Package restore makes a master's etcd a cluster of one, from its own data or from a snapshot. It also finds out,
// without the API, which pods a node has.
package restore
