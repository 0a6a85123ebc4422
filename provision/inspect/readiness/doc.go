// Package readiness checks whether hosts are fit to run a cluster. It runs the preflight checks, the capacity
// checks and the check for conflicts with Puppet, either on a whole inventory or on the hosts that a plan
// would change.
package readiness
