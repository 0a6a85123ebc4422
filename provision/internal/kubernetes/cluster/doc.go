// Package cluster connects to the Kubernetes API and the etcd of a cluster. It tunnels through the SSH
// connection to any healthy master. It bypasses the load-balanced API endpoint that other clients use, so that
// it still works when that endpoint is broken.
package cluster
