// Package traffic carries what clients send to the virtual servers of a lab's BIG-IP, and probes the members of its
// pools. It is a proxy in user space, for IPv4.
//
// Like a standard virtual server, it completes a client's TCP handshake before it connects to a member. So a client
// that cannot be served sees a reset after the handshake, never a refused connection.
package traffic
