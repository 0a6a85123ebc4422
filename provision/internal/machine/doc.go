// Package machine groups what concerns one host. probe reads what drover has put there, hostfacts its hardware and
// operating system, health whether its units answer, and interference the settings of others that harm a cluster.
// membership, ospackage and listener are things that drover puts there. local is the machine of this process.
package machine
