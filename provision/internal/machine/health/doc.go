// Package health asks the units of a host whether they work, each on its own health port or socket. A process that
// hangs is still active for systemd, and the kernel still accepts its connections, so only a reply counts.
package health
