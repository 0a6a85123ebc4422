// Package fetch downloads release files and verifies them against the SHA-256 digests that upstream publishes or
// that drover-lab pins.
package fetch
