// Package lbservices is the operator's side of Services of type LoadBalancer. It writes the settings of the
// controller's load balancer loop, reads what came of them from the API and from the BIG-IPs, and empties the BIG-IPs
// for a reset. It reaches a BIG-IP as the controller does: from a master.
package lbservices
