// Package fleettest simulates a fleet on which drover can install a cluster. Each host is a
// stateful fake behind its own SSH server on loopback, with configurable latency, bandwidth and
// faults. Masters also serve the parts of the Kubernetes API and etcd that drover uses. drover runs
// as a separate process, so its resource usage can be measured.
//
// SSH, TLS and everything that drover sends are real. The effects of commands and all responses are
// simulated; the lab suites test them on real machines.
package fleettest
