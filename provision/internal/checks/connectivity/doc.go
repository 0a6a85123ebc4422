// Package connectivity tests whether hosts can connect to each other on the ports that the cluster needs, and whether a
// machine still answers on any.
//
// Connections are opened through sshd's TCP forwarding, so no program is needed on the source host. Ports that are not open yet
// get a temporary listener.
package connectivity
