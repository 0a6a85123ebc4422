// Package readiness checks whether hosts can carry a cluster: the preflight, capacity, and conflicts with Puppet.
// It runs these checks on a whole inventory, and on the hosts that a plan would change.
package readiness
