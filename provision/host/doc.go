// Package host defines the interfaces and errors for running commands and writing files on a machine. The code
// that inspects and changes hosts uses them; the SSH transport and the test fake (hosttest) implement them.
//
// Planning only gets a Reader, which has no methods that write, so the types keep a dry run from changing a host.
//
// A script is the constant text of .sh files (Code), with its values in a Header. Read-only scripts (probes) are run
// with Query. Output parses what they print. Incomplete output is an error, so that something unreported is never
// mistaken for absent.
package host
