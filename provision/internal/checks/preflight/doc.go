// Package preflight checks whether hosts can run a cluster, before anything is changed.
//
// Each check is a pure function from the inventory and the hosts' facts to problems. A problem states what was measured, what is
// required, why it matters and what to do. The package does no I/O. A fact that could not be gathered is never treated as absent.
package preflight
