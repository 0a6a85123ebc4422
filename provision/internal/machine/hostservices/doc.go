// Package hostservices finds the services of a host's own system that drover has to fit in with: a local DNS stub,
// NetworkManager, systemd-networkd and systemd-logind.
package hostservices
