// Package imish emulates imish, the routing shell of a BIG-IP, on a lab router. It accepts imish's
// arguments and ZebOS commands, and translates them for FRRouting (FRR).
//
// A batch (non-terminal standard input, -f FILE, -e CMD) is parsed completely first: if any line is invalid
// in ZebOS, nothing is applied. The configuration goes to FRR as one script on vtysh's standard input, so
// that secrets never appear in an argument list or a file.
//
// The router needs Debian 12's frr with bgpd=yes, bfdd=yes and vtysh_enable=yes
// in /etc/frr/daemons (zebra and staticd always run) and "service
// integrated-vtysh-config" in /etc/frr/vtysh.conf, for write; imish runs as root.
// IP forwarding is the kernel's, set before FRR starts.
package imish
