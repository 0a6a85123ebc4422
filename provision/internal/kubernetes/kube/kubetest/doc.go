// Package kubetest starts a real kube-apiserver with a real etcd on loopback addresses for tests.
// No controllers run.
package kubetest
