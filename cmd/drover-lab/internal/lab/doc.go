// Package lab implements the commands of drover-lab: up, down, status, power and the network
// faults. A party is anything on the lab's network: a machine, the mirror, the gateway or this
// machine.
package lab
