// Package selfcheck implements `drover bigip selftest`. It holds the cluster's lock, so that two tests do not remove each
// other's objects, and needs no cluster: only a master that answers.
package selfcheck
