// Package simtest runs the drover binary on simulated fleets (provision/sim/fleettest): what each command does, also
// when it is killed or a host fails, and what it costs. Benchmarks, also against real SSH servers, compare drover with
// the floor, a minimal program that connects to the same hosts and runs one command on each.
//
// Results are ratios within one run, or drover's own CPU time, memory and round trips, so other load on the
// machine affects them little. `make bench` prints them. `make test` uses few hosts and checks the properties
// that do not depend on their number.
package simtest
