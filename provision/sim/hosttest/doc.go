// Package hosttest simulates a host for tests: files, units, sysctls and packages, with a record of
// all operations. A Host is a host.Writer. Serve puts it behind a real SSH server on loopback, with
// configurable sudo, latency and connection faults.
//
// The simulation is strict. A command without a handler fails the test, and so does a Probe that
// changes the machine.
package hosttest
