// Package kubernetes groups what talks to a cluster's API: kube is the client, cluster connects it and etcd's client
// through the masters, calico makes the objects of the pod network, and access keeps the rights of kubeconfigs.
package kubernetes
