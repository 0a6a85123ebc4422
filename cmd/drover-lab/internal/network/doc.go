// Package network builds a lab's virtual network. Each machine and the mirror get a network namespace, connected
// by veth pairs to a central namespace that has one bridge per network segment. The package runs iproute2 and
// nft commands, which an operator can read and repeat.
//
// It stores no state: existing links and simulated network partitions (cuts) are read from the kernel.
package network
