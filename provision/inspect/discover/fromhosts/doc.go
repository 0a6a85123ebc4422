// Package fromhosts generates an initial inventory (drover's cluster configuration file) from data collected on the
// machines, such as host names, addresses and routes. It does no I/O.
package fromhosts
