// Package assess checks the observed state of a cluster against the inventory. It decides which versions
// and members the cluster keeps, which masters join, what to warn about, and when to refuse changes. It
// does no I/O.
package assess
