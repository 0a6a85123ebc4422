// Package assess decides what an observation means for a command: which versions and members the cluster keeps,
// which masters join, what to warn about, and when to refuse. It does no I/O.
package assess
