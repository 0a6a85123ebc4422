// Package membership defines the membership file on every host. It records the host's cluster, its name, and the cluster settings
// that cannot change after bootstrap.
package membership
