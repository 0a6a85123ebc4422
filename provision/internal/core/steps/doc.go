// Package steps groups the changes that several operations share: removal takes a node out of service and out of the
// cluster, etcdmembers changes etcd's members, reset removes from a host what drover has installed, and webhooks sets
// admission webhooks aside.
package steps
