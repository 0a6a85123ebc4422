// Package simtest benchmarks the drover binary against many simulated hosts (provision/sim/fleettest) and against
// real SSH servers. The baseline, called the floor, is a minimal program that connects to the same hosts and
// runs one command on each.
//
// Results are ratios within one run, or drover's own CPU time, memory and round trips, so other load on the
// machine affects them little. `make bench` prints them. `make test` uses few hosts and checks the properties
// that do not depend on their number.
package simtest
