// Package removal has the resources that remove a machine from a cluster, or take a node out of
// service for some time.
//
// The steps run in this order so that clients are not interrupted. The node is cordoned. It stops
// announcing service addresses over BGP, which is verified on the BIG-IPs. Its pods are evicted. The
// BIG-IPs remove it from their BGP neighbors. The host is reset. Only then is the Node object deleted,
// because a rerun needs it to find and resume an interrupted removal. Finally Calico releases the node's
// address blocks, which needs nothing on the host. If drover holds its cluster lock on a removed master,
// the lock's files stay there until the run ends.
//
// A master needs more steps. A snapshot of etcd comes first. After its pods are gone, the load
// balancers drop its API server, its control plane stops, its etcd member hands over the leadership
// and is removed, and only then the host is reset.
//
// `drover reset` reuses some of the exported steps, without draining the nodes.
package removal
