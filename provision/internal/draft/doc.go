// Package draft generates an initial inventory from the facts of some machines. It does no I/O.
package draft
