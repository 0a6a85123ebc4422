// Package identity decides which cluster a group of hosts belongs to, and whether a machine really is the
// cluster member whose name it has. It relies on the membership note, a file that drover writes on each host
// that joins, naming the cluster and the host. Ambiguous cases are errors, so that a second cluster is never
// bootstrapped by mistake.
package identity
