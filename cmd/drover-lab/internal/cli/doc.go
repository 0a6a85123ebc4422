// Package cli is drover-lab's command line. Each command parses its arguments, calls package lab and prints the
// result.
package cli
