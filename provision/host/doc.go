// Package host defines the interfaces and errors for running commands and writing files on a machine. Resources use them; the SSH
// transport and the test fake implement them.
//
// Planning only gets a Reader, which has no methods that write, so the types keep a dry run from changing a host.
//
// Output parses what probe scripts print. Incomplete output is an error, so that something unreported is never mistaken for
// absent.
package host
