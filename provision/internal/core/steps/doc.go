// Package steps groups the changes that several operations share: removal takes a node out of service and out of the
// cluster, etcdmembers changes etcd's members, and reset removes from a host what drover has installed.
package steps
