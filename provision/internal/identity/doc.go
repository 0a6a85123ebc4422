// Package identity decides which cluster a set of hosts belongs to, and whether a machine is the member
// that the cluster knows under its name. It relies on the membership note that drover writes on each host
// that joins. It refuses whatever is uncertain, so that a second cluster is never bootstrapped by mistake.
package identity
