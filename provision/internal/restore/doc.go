// Package restore makes a master's etcd a cluster of one, from its own data or from a snapshot. It also finds out
// what a recovery must know without the API: whether lost masters still answer, and which pods a node has.
package restore
