// Package operation defines a command that changes a cluster: the hosts in its scope, and a pure function
// from the observed state to the next changes.
package operation
