// Package forwarding tests whether a node forwards the requests of clients to pods. It runs on a master, in the
// binary of drover's controller.
//
// A client's request reaches a node from its network, addressed to a Service. A master cannot make such a request
// with a socket: its own kube-proxy would translate the address first. So this package hands TCP SYN segments to the
// node's MAC address, as a router does, and reads the answers ahead of the master's firewall. It changes no route,
// no rule and no file, so nothing is left if it is killed.
package forwarding
