// Package ssh implements the interfaces of package host over SSH. It keeps one connection per host, runs every command as root,
// and opens tunnels.
//
// It is the only package of the program that imports x/crypto/ssh and pkg/sftp. Settings missing from the inventory come from
// ssh_config and then from ssh's defaults, so that `ssh HOST` and drover agree. Host keys are always verified; no setting turns
// this off.
//
// When a command's context ends or its time limit passes, it is stopped on the host: its session is closed, and it and its
// children get SIGTERM and, a second later, SIGKILL. They are found by a marker in their environment, so services started through
// systemd are not affected. The caller waits at most five seconds for this. When the connection breaks instead, the command ends
// at its next use of stdin or stdout. In all these cases its effect is unknown, and the error is a *host.UnreachableError that
// wraps the cause.
//
// A command cannot distinguish a truncated stdin from a complete one. WriteFile therefore checks the size on the host. A script
// for `sh -s` that is harmful if only half of it runs must be a function that its last line calls.
//
// Upload uses SFTP as the login user, so it is not for secrets. Root then copies the file, verifies the copy and renames it into
// place.
package ssh
