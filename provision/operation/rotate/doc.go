// Package rotate replaces the keys that a cluster's masters share: `drover certs rotate`.
//
// A rotation is a series of stages, which the masters record with the keys (package trust). Every run brings the hosts
// to the recorded stage, apply too. Only this operation records the next one, and each of its plans ends with that.
package rotate
