// Package bgp handles the BGP configuration of BIG-IPs: it renders the configuration, parses the
// sessions and routes that a BIG-IP reports, and compares them with what the cluster needs. It also
// parses the output of BIRD on the nodes.
//
// The configuration language is that of ZebOS, the BIG-IP's routing software, as its shell imish accepts it;
// it is not that of FRR. drover only changes the peer-group with the name of the cluster, and its members,
// because other networks use the same BIG-IP.
//
// The package does no I/O.
package bgp
