// Package allocatable computes how much of a machine is allocatable to pods. The reservation for the
// system and for Kubernetes follows a model: that of another distribution, or the figures in the
// inventory.
//
//	allocatable = machine − reserved − what hard eviction keeps free of memory
//
// It is pure. It also returns the kubelet settings that enforce each figure.
package allocatable
