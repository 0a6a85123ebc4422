// Package allocatable computes how much of a machine's CPU and memory is available to pods, and the kubelet
// settings that enforce it. That amount is the machine's capacity, minus a reservation for the system and
// Kubernetes, minus the hard eviction threshold for memory. The reservation comes from a Model: the formula of
// a distribution such as GKE, or explicit values. The package does no I/O.
package allocatable
