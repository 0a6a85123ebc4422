// Package topology computes a lab's machines, network segments and addresses from an inventory. The result is
// plain data, from which other packages create the lab.
//
// The main segment is called the fabric. Each router stands in for a BIG-IP and has a test client behind it:
//
//	admin (this machine)   mirror        kube-master-1 … kube-node-n
//	      │                  │                 │
//	──────┴──────────────────┴──── fabric ─────┴─────┬──────────┬─── gateway
//	                                             router f5-a  router f5-b
//	                                                 │          │
//	                                          f5-a-client  f5-b-client
//
// The optional Puppet server is also on the fabric.
//
// Masters and nodes use the gateway as their default route. The gateway has routes to the clients, but none to
// pods. So a client can reach a pod only if its router has learned the pod's address block over BGP.
package topology
