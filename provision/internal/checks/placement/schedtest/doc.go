// Package schedtest runs a real kube-scheduler with a real API server and etcd, but without
// kubelets, to test where it places pods.
package schedtest
