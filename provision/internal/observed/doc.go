// Package observed holds what was found on the hosts and in the cluster at one moment.
//
// Only Collect writes a State. Decisions based on it are made afterwards, by code that does no I/O.
package observed
