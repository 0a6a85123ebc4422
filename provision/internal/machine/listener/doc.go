// Package listener opens ports on a host temporarily, for connectivity tests. A listener is a transient unit that runs
// systemd-socket-activate. If drover is killed, it exits by itself soon after.
package listener
