// Package operation defines a command that changes a cluster: it selects hosts, reads what only it needs, and is then a
// pure function from what was observed to the next changes.
package operation
