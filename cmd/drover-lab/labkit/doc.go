// Package labkit is the test harness of the lab suites. It runs real binaries against real labs,
// under a supervisor that removes the labs however the tests end. Only tests import it.
package labkit
